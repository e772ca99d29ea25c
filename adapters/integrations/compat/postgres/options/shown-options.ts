/**
 * What `sql.options` shows.
 *
 * @module
 */

import { sessionOf } from "../../../../shared/query-builders/session.ts";
import { CANCEL_TIMEOUT_MS } from "../statements/cancellation.ts";
import type { Config } from "./config.ts";

/** Drizzle reads `transform` in this form, and Vercel knows postgres.js by `idle_timeout`. */
export function optionsOf(
  { options, parsers, serializers, column, toColumn, value, row, target }: Config,
): object {
  const transform = {
    undefined: options.transform?.undefined as unknown,
    json: options.transform?.json,
    column: { from: column, to: toColumn },
    value: { from: value },
    row: { from: row },
  };
  const ofTarget = "server" in target
    ? { connection: { ...target.server.options.connection, ...options.connection } }
    : { idle_timeout: sessionOf(target)["~parts"].client.settings.pool.idleTimeoutMs / 1000 };
  const cancel = { cancel_timeout: Number(options.cancel_timeout ?? CANCEL_TIMEOUT_MS / 1000) };
  return { ...options, ...ofTarget, ...cancel, transform, parsers, serializers };
}
