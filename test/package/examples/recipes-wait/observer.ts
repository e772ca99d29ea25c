/**
 * Shows a test the state of a recipe's client. A refused connection leaves no trace at the server, so only the client
 * knows that it has tried to connect.
 *
 * @module
 */

/** What a client has done so far. */
export interface Observation {
  /** Whether a call or a health check of this client has failed at the server. */
  readonly hasTried: boolean;
  /** How many calls wait now. */
  readonly waiting: number;
  /** The error codes of the calls that have failed. */
  readonly errors: readonly string[];
}

/** A script that runs before the recipe. `observe()` returns an `Observation` as JSON. */
export const OBSERVER = `{
  const clients = [], errors = [];
  let hasFailedProbe = false;
  globalThis.observed = (connect) => (servers, options) => {
    const db = connect(servers, options);
    clients.push(db);
    db.on("probe", ({ ok }) => void (hasFailedProbe ||= !ok));
    db.on("failed", ({ code }) => {
      errors.push(code);
      globalThis.onFailedCall?.();
    });
    return db;
  };
  globalThis.closeClients = () => Promise.all(clients.map((db) => db.close()));
  globalThis.observe = () => {
    const stats = clients.map((db) => db.stats());
    return JSON.stringify({
      hasTried: hasFailedProbe || stats.some(({ endpoints }) => endpoints[0].failed > 0),
      waiting: stats.reduce((sum, { buffer }) => sum + buffer.waiting, 0),
      errors,
    });
  };
}`;

/** The same for a process, which prints each change. A failed call may end the process, so it is printed at once. */
export const PRINTING_OBSERVER: string = `import { setInterval } from "node:timers";
${OBSERVER}
let printed = observe();
globalThis.onFailedCall = () => {
  if (printed !== (printed = observe())) console.log("observed " + printed);
};
setInterval(onFailedCall, 20).unref();`;

/** The last observation in the output of a process. */
export function observationIn(output: string): Observation {
  const [, last] = [...output.matchAll(/^observed (.*)\n/gm)].at(-1) ?? [];
  return last === undefined ? { hasTried: false, waiting: 0, errors: [] } : JSON.parse(last);
}

/** Replaces a piece of a recipe, and throws if the recipe no longer has it. */
export function edit(text: string, old: string | RegExp, replacement: string): string {
  const edited = text.replace(old, replacement);
  if (edited === text) throw new Error(`There is no ${old} in:\n${text}`);
  return edited;
}

/** Shows the client of this file, if it has one, to the observer. Its arguments stay as they are. */
export function withObserver(text: string): string {
  return text.replace("const db = connect(", "const db = observed(connect)(");
}
