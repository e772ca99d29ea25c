/**
 * The role and the settings of one request: taken from the request, and kept for the body of its response.
 *
 * @module
 */

import type { Holdfast } from "../../src/holdfast.ts";
import type { SessionOptions, SettingValue } from "../../src/options/call.ts";
import type { Session } from "../../src/session.ts";
import { keepsContextOfBody } from "../runtimes/bun-response.ts";
import { nodeResponseIn } from "./exchange.ts";

/**
 * The role and the settings of each request's session. A function gets the handler's arguments. If it throws, the handler
 * does not run, and a thrown `Response` is sent.
 */
export interface RequestSettings<Args extends unknown[]> {
  /** The database role of the request's calls. */
  readonly role?: string | ((...args: Args) => string | PromiseLike<string>);
  /** PostgreSQL's settings for the request's calls: `(request) => ({ "app.tenant": tenantOf(request) })`. */
  readonly settings?:
    | Readonly<Record<string, SettingValue>>
    | ((
      ...args: Args
    ) =>
      | Readonly<Record<string, SettingValue>>
      | PromiseLike<Readonly<Record<string, SettingValue>>>);
}

const NAMES = ["role", "settings"] as const;

export function hasSettings(options: RequestSettings<never>): boolean {
  return NAMES.some((name) => name in options);
}

/** As options of a session, which checks them. */
export async function settingsOf<Args extends unknown[]>(
  options: RequestSettings<Args>,
  args: Args,
): Promise<Pick<SessionOptions, "role" | "settings">> {
  const chosen: Record<string, unknown> = {};
  for (const name of NAMES.filter((one) => one in options)) {
    const option = options[name];
    chosen[name] = typeof option === "function" ? await option(...args) : option;
  }
  return chosen;
}

/**
 * Answers a request whose role or settings could not be had: with the `Response` that a function has thrown, or as its
 * server answers an error. On `node:http` a rejection would end the process, for one caller's bad token.
 */
export async function refuseRequest(thrown: unknown, args: readonly unknown[]): Promise<unknown> {
  const response = nodeResponseIn(args);
  const [, , next] = args;
  if (thrown instanceof Response) {
    if (response === undefined) return thrown;
    response.writeHead(thrown.status, [...thrown.headers].flat());
    return void response.end(new Uint8Array(await thrown.arrayBuffer()));
  }
  if (response === undefined) throw thrown;
  // Express takes a value that is no error for the order to go on.
  const error = thrown instanceof Error ? thrown : new Error(REFUSED, { cause: thrown });
  if (typeof next === "function") return void (next as (error: Error) => unknown)(error);
  // oxlint-disable-next-line no-console -- no handler of the application's gets it
  console.error(REFUSED, thrown);
  response.writeHead(500);
  return void response.end();
}

const REFUSED = "holdfast: a request was refused, because its role or settings could not be had";

/**
 * The response, with a body that is read in the session. The server calls a stream's `pull()` outside of the handler's
 * asynchronous context, where a query would have no settings. Only for a session that has some: the server no longer knows
 * the length of such a body.
 */
export function withBodyIn<T>(db: Holdfast, session: Session, response: T): T | Response {
  if (session.settings === undefined) return response;
  if (!(response instanceof Response) || keepsContextOfBody()) return response;
  const { body } = response;
  if (body === null || body.locked) return response;
  const reader = body.getReader();
  const lasting = session.withoutSignal() ?? session;
  const own = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const { done, value } = await db.runIn(lasting, () => reader.read());
      if (done) controller.close();
      else controller.enqueue(value as Uint8Array);
    },
    cancel: (reason) => db.runIn(lasting, () => reader.cancel(reason)),
  }, { highWaterMark: 0 });
  return new Response(own, response);
}
