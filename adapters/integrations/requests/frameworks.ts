/**
 * Finds the request and the response in the arguments that a framework passes to a handler or to middleware.
 *
 * @module
 */

import type { NodeResponse } from "./node-response.ts";

export type UnknownRecord = Readonly<Record<string, unknown>>;

export function fieldsOf(value: unknown): UnknownRecord {
  return typeof value === "object" && value !== null ? value as UnknownRecord : {};
}

/** The members of Hono's context that holdfast uses. */
export interface HonoContext {
  readonly finalized: boolean;
  get res(): Response;
  set res(response: Response | undefined);
}

/** The members of Koa's context that holdfast uses. */
interface KoaContext {
  status: number;
  body: unknown;
  append(name: string, value: string): void;
}

/** The members of Fastify's reply that holdfast uses. */
interface FastifyReply {
  readonly server: unknown;
  send(body: unknown): unknown;
}

/** What a handler's arguments hold. */
export interface Exchange {
  /** The object with the request's `headers`, if there is one. */
  readonly request: UnknownRecord;
  /** The request of `node:http`, which stays the same whatever a framework makes of it. */
  readonly incoming: object | undefined;
  /** What a server of the Fetch API has passed after the request. */
  readonly env?: unknown;
  /** The response of `node:http`, unless the handler is to return a `Response`. */
  readonly response?: NodeResponse;
  readonly hono?: HonoContext;
  readonly koa?: KoaContext;
  readonly reply?: FastifyReply;
  /** Whether the wrapped function stands for the rest of the request, and is not only awaited for a part of it. */
  ownsRequest?: boolean;
}

export function exchangeOf([first, second]: readonly unknown[]): Exchange {
  const [given, other] = [fieldsOf(first), fieldsOf(second)];
  if ("finalized" in given && "req" in given) return honoExchange(first as HonoContext);
  if (isResponse(second)) return { request: given, incoming: given, response: second };
  const raw = [given, given["raw"], given["req"]].map(fieldsOf).find((one) => "rawHeaders" in one);
  if (raw !== undefined) {
    const found = { request: raw, incoming: raw };
    if (isResponse(other["raw"])) {
      return { ...found, response: other["raw"], reply: second as FastifyReply };
    }
    return "onerror" in given && isResponse(given["res"])
      ? { ...found, response: given["res"], koa: first as KoaContext }
      : found;
  }
  // Astro and React Router pass `{ request }`, and SvelteKit `{ event: { request } }`.
  const request = "headers" in given
    ? given
    : fieldsOf(given["request"] ?? fieldsOf(given["event"])["request"]);
  return { request, incoming: incomingOf(second), env: second };
}

/** The exchange of a Hono context. Hono's middleware imports only this, and so leaves out the other frameworks. */
export function honoExchange(hono: HonoContext): Exchange {
  const { req, env } = fieldsOf(hono);
  return { request: fieldsOf(fieldsOf(req)["raw"]), incoming: incomingOf(env), env, hono };
}

/** `@hono/node-server` passes `{ incoming }` as the environment. */
function incomingOf(env: unknown): object | undefined {
  const incoming = fieldsOf(fieldsOf(env)["incoming"]);
  return "rawHeaders" in incoming ? incoming : undefined;
}

export function isResponse(value: unknown): value is NodeResponse {
  return typeof fieldsOf(value)["writeHead"] === "function";
}

/** Whether the request goes on after the handler has returned, as in Express and Fastify. */
export function usesCallbacks({ response, koa }: Exchange): boolean {
  return response !== undefined && koa === undefined;
}

/** Replaces the response of Hono's context. */
export function respond(c: HonoContext, response: Response): void {
  if (response === c.res) return;
  // Clear `c.res` first. Otherwise Hono copies the response, and on Bun the copy loses a text body's content type.
  c.res = undefined;
  c.res = response;
}

type Done = (error?: unknown, payload?: unknown) => void;

/** Whether the arguments are those of a Fastify hook, whose last one is `done(error)`. */
export function isFastifyHook({ reply }: Exchange, args: readonly unknown[]): boolean {
  const done = args.at(-1);
  return reply !== undefined && typeof done === "function" && done.length > 0;
}

/** Calls a Fastify hook, and continues the request once and in the current context, also after an async hook. */
export async function runFastifyHook(
  hook: (args: unknown[]) => unknown,
  args: readonly unknown[],
): Promise<void> {
  let isDone = false;
  const done: Done = (error, payload) => {
    if (isDone) return;
    isDone = true;
    (args.at(-1) as Done)(error, payload);
  };
  const result = hook([...args.slice(0, -1), done]);
  if ("then" in fieldsOf(result)) done(null, await result);
}

/**
 * Calls a Fastify route. If it has sent its reply itself, the result is that reply, which can be awaited: for a promise of
 * nothing Fastify would send an empty body before a stream's first chunk (its `wrapThenable`).
 */
export function runFastifyRoute(route: () => unknown, reply: FastifyReply): unknown {
  const send = reply.send.bind(reply);
  let sent: unknown;
  reply.send = (body) => sent = send(body);
  const result = route();
  return result === undefined ? sent : result;
}
