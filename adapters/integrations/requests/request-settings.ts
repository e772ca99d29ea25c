/**
 * Derives the database role and settings from a request, and responds if that fails.
 *
 * @module
 */

import { Holdfast } from "../../../src/holdfast.ts";
import { foldName } from "../../../src/model/values/spelling.ts";
import type { SessionOptions, SettingValue } from "../../../src/options/call.ts";
import { checkRole, isRoleSetting } from "../../../src/sessions/require-tenant.ts";
import type { Exchange } from "./frameworks.ts";

/**
 * The database role and settings of each request's session. Each option is a value, or a function that receives the
 * handler's arguments. If the function throws, the handler does not run. Throw a `Response` to send it to the caller.
 */
export interface RequestSettings<Args extends unknown[]>
  extends Pick<SessionOptions, "withoutTenant"> {
  /** The database role for the request's queries, or a function that returns the role from the handler's arguments. It needs a client with `requireTenant`. */
  readonly role?: string | ((...args: Args) => string | PromiseLike<string>);
  /**
   * The PostgreSQL settings for the request's queries, or a function that returns them from the handler's arguments:
   * `(request) => ({ "app.tenant": tenantOf(request) })`.
   */
  readonly settings?:
    | Readonly<Record<string, SettingValue>>
    | ((
      ...args: Args
    ) =>
      | Readonly<Record<string, SettingValue>>
      | PromiseLike<Readonly<Record<string, SettingValue>>>);
  /**
   * The keys and values of a comment on the request's queries, or a function that returns them from the handler's
   * arguments: `(request) => ({ traceparent: request.headers.get("traceparent") })`.
   */
  readonly comment?: SessionOptions["comment"] | ((...args: Args) => SessionOptions["comment"]);
}

/** Evaluates `comment` for one request. */
export function commentOf<Args extends unknown[]>(
  { comment }: RequestSettings<Args>,
  args: Args,
): SessionOptions["comment"] {
  return typeof comment === "function" ? comment(...args) : comment;
}

const NAMES = ["role", "settings", "withoutTenant"] as const;

export function hasSettings(options: RequestSettings<never>): boolean {
  for (const name of NAMES) if (name in options) return true;
  return false;
}

/**
 * Throws a `UsageError` if a wrapper sets a role, and its client lacks `requireTenant`. The first request checks what
 * cannot be known before: the result of a `settings` function, and a proxy that creates the client at its first use.
 */
export function checkWrapperRole(db: unknown, { role, settings }: RequestSettings<never>): void {
  const names = role === undefined ? Object.keys(settings ?? {}).map(foldName) : ["role"];
  if (!names.some(isRoleSetting) || !(db instanceof Holdfast)) return;
  checkRole(db["~current"]()["~parts"].client.settings, names);
}

/** Evaluates `role` and `settings` for one request. The values are validated later, when the session is created. */
export async function settingsOf<Args extends unknown[]>(
  db: Holdfast,
  options: RequestSettings<Args>,
  args: Args,
): Promise<Pick<SessionOptions, typeof NAMES[number]>> {
  const scoped = db["~scoped"]();
  const around = scoped.get()?.["~defaults"];
  // A request whose tenant is unknown may look it up, as one from outside does.
  if (around?.request?.tenantRefusal?.(around)) {
    return await scoped.run(undefined, () => settingsOf(db, options, args));
  }
  const chosen: Record<string, unknown> = {};
  for (const name of NAMES.filter((one) => one in options)) {
    const option = options[name];
    chosen[name] = typeof option === "function" ? await option(...args) : option;
  }
  return chosen;
}

/**
 * Responds to a request whose role or settings could not be determined. A thrown `Response` is sent, and any other
 * error is passed to the framework. Plain `node:http` gets a 500 response instead, because an unhandled rejection would
 * let one bad token end the process.
 */
export async function refuseRequest(
  thrown: unknown,
  { response, koa, reply }: Exchange,
  [, , next]: readonly unknown[],
): Promise<unknown> {
  if (thrown instanceof Response) {
    if (response === undefined) return thrown;
    if (reply !== undefined) return reply.send(thrown);
    if (koa !== undefined) {
      for (const header of thrown.headers) koa.append(...header);
      return void Object.assign(koa, { status: thrown.status, body: await thrown.text() });
    }
    response.writeHead(thrown.status, [...thrown.headers].flat());
    return void response.end(new Uint8Array(await thrown.arrayBuffer()));
  }
  if (response === undefined || (koa ?? reply) !== undefined) throw thrown;
  // Wrap other values, because Express treats `next(undefined)` or `next("route")` as a request to continue.
  const error = thrown instanceof Error ? thrown : new Error(REFUSED, { cause: thrown });
  if (typeof next === "function") return void (next as (error: Error) => unknown)(error);
  // oxlint-disable-next-line no-console -- the application has no error handler to receive this error
  console.error(REFUSED, thrown);
  response.writeHead(500);
  return void response.end();
}

const REFUSED =
  "holdfast: a request was refused, because its role or settings could not be resolved";
