/** What the comparisons share: the parts of one play, and the check of every call that a server has answered. */

import type { World } from "../invocations/world.ts";
import type { ClientKind, Clients, Handler, Trace } from "./clients.ts";
import type { Cluster } from "./cluster.ts";
import type { Outcome } from "./requests.ts";

export interface Difference {
  /** The same for all instances of one fault: it names no server and no time. */
  readonly kind: string;
  readonly detail: string;
}

export interface Scene {
  readonly world: World;
  readonly cluster: Cluster;
  readonly clients: Clients;
  readonly trace: Trace;
  readonly report: (difference: Difference) => void;
}

export async function ask<T>(
  { clients, trace }: Scene,
  kind: ClientKind,
  name: string,
  handler: Handler<T>,
): Promise<T> {
  trace(kind, `> ${name}`);
  const answer = await clients.request(kind, handler);
  trace(kind, `< ${name} ${JSON.stringify(answer)}`);
  return answer;
}

/** Sends one call to the warm client and to a new one, at the same time. */
export function askBoth(
  scene: Scene,
  name: string,
  call: Handler<Outcome>,
): Promise<[warm: Outcome, fresh: Outcome]> {
  const send = (kind: ClientKind): Promise<Outcome> =>
    ask(scene, kind, name, checkingBars(scene, kind, name, call));
  return Promise.all([send("warm"), send("new")]);
}

/** Reports the call if a server answers it that is known to lack an acknowledged write. */
export function checkingBars(
  { cluster, clients, report }: Scene,
  kind: ClientKind,
  name: string,
  call: Handler<Outcome>,
): Handler<Outcome> {
  return async (db, ctx) => {
    const knownAt = Date.now() - (kind === "new" ? clients.recordDelayMs : 0);
    const outcome = await call(db, ctx);
    const successor = cluster.barredFor(cluster.find(outcome.result), knownAt);
    if (successor !== undefined) {
      const state = successor.isUp ? "runs" : "is absent";
      report({
        kind:
          `barred: a ${kind} client's ${name} uses a server that lacks writes, while the true one ${state}`,
        detail: `${outcome.result} in ${outcome.elapsedMs} ms, passed over for ${successor.id}`,
      });
    }
    return outcome;
  };
}

export function describeBoth(warm: Outcome, fresh: Outcome): string {
  return `warm ${warm.result} in ${warm.elapsedMs} ms, new ${fresh.result} in ${fresh.elapsedMs} ms`;
}
