/**
 * The role and the settings of one request: taken from the request, and kept for the body of its response.
 *
 * @module
 */

import { UsageError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { SessionOptions, SettingValue } from "../../src/options/call.ts";
import type { Session } from "../../src/session.ts";
import { hasImplicitType } from "../runtimes/bun-response.ts";

/** The role and the settings of each request's session. A function gets the handler's arguments; if it throws, the handler does not run. */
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

type Chosen = Pick<SessionOptions, "role" | "settings">;

export function hasSettings({ role, settings }: RequestSettings<never>): boolean {
  return role !== undefined || settings !== undefined;
}

/** As options of a session, which checks them. */
export async function settingsOf<Args extends unknown[]>(
  options: RequestSettings<Args>,
  args: Args,
): Promise<Chosen> {
  const read = async (name: keyof Chosen): Promise<unknown> => {
    const option = options[name];
    if (typeof option !== "function") return option;
    const value: unknown = await option(...args);
    if (value !== undefined) return value;
    throw new UsageError(
      `The function "${name}" returned nothing, and the request would have the rights of the login: ` +
        (name === "role"
          ? "return the name of a role"
          : "return an object, ({ … }), or {} for none"),
    );
  };
  return { role: await read("role"), settings: await read("settings") } as Chosen;
}

/**
 * The response, with a body that is read in the session. The server calls a stream's `pull()` outside of the handler's
 * asynchronous context, where a query would have no settings. Only for a session that has some: the server no longer knows
 * the length of such a body.
 */
export function withBodyIn<T>(db: Holdfast, session: Session, response: T): T | Response {
  if (session.settings === undefined) return response;
  if (!(response instanceof Response) || hasImplicitType(response)) return response;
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
