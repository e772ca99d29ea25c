/**
 * The tracing channels `postgres:query` and `postgres:transaction` of postgres.js 4, on which tracers such as Sentry's
 * subscribe.
 *
 * @module
 */

import type { TracingChannel } from "node:diagnostics_channel";
import { lazy } from "../../../../src/model/lazy.ts";
import { builtinModule } from "../../../shared/runtimes/async-local.ts";
import type { Config } from "./options/config.ts";

type Context = Record<string, unknown>;
type Channel = TracingChannel<object, Context>;

const channels = /* @__PURE__ */ lazy(() => {
  const { tracingChannel } =
    builtinModule<{ tracingChannel(name: string): Channel }>("node:diagnostics_channel") ?? {};
  return {
    query: tracingChannel?.("postgres:query"),
    transaction: tracingChannel?.("postgres:transaction"),
  };
});

/** `undefined`: nobody has subscribed. */
export function traceOf(kind: "query" | "transaction", config: Config): Trace | undefined {
  const channel = channels()[kind];
  return channel?.hasSubscribers ? new Trace(channel, config) : undefined;
}

/** One statement or transaction. All its messages are the same object. */
export class Trace {
  readonly #channel: Channel;
  readonly #context: Context;

  constructor(channel: Channel, { options: { database, user } }: Config) {
    this.#channel = channel;
    const unsent = { connection: null, host: null, port: null };
    this.#context = { database, user: typeof user === "string" ? user : null, ...unsent };
  }

  /** Calls `send` with the values that subscribers have bound to the channel. */
  start<T>(fields: Context, send: () => T): T {
    const { start, end } = this.#channel, context = Object.assign(this.#context, fields);
    return start.runStores(context, () => {
      try {
        return send();
      } finally {
        end.publish(context);
      }
    });
  }

  /** @param fields have either `result` or `error` */
  finish(fields: Context): void {
    const { error, asyncStart, asyncEnd } = this.#channel;
    const context = Object.assign(this.#context, fields);
    if ("error" in fields) error.publish(context);
    asyncStart.publish(context);
    asyncEnd.publish(context);
  }
}
