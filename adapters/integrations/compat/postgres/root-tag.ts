/**
 * The tag that `postgres()` returns, with the members that those of transactions and reserved connections lack.
 *
 * @module
 */

import { leftOut } from "../statements.ts";
import type { Config } from "./config.ts";
import { PostgresError, rethrow, toStatementError } from "./errors.ts";
import { Instance } from "./instance.ts";
import { reserve } from "./reserved-tag.ts";
import { CLOSE } from "./send.ts";
import { optionsOf } from "./shown-options.ts";
import { tagOf } from "./tag.ts";
import { begin, type Work } from "./transactions.ts";
import type { Sql } from "./types.ts";

export function rootTag(config: Config): Sql {
  const instance = new Instance(config);
  const members = {
    begin: (first: string | Work, second?: Work) =>
      (typeof first === "function" ? begin(instance, "", first) : begin(instance, first, second))
        .catch((error: unknown) => Promise.reject(toStatementError(error, config.limit.timeoutMs))),
    reserve: () => reserve(instance),
    listen: (...given: Parameters<Instance["listen"]>) => instance.listen(...given).catch(rethrow),
    end: instance.end.bind(instance),
    options: optionsOf(config),
    CLOSE,
    END: CLOSE,
    PostgresError,
    subscribe: leftOut(
      "subscribe()",
      "Use sql.listen() with a trigger, or keep postgres.js for logical replication",
    ),
    largeObject: leftOut("largeObject()", "Use the functions lo_get() and lo_put()"),
    close: leftOut("close()", "Use sql.end(), or the option idle_timeout"),
  };
  const sql = Object.assign(tagOf(instance), members);
  const get = leftOut("sql.parameters", "Use select current_setting(…)");
  const stats = (): object => instance.stats.read();
  return Object.defineProperties(sql, { parameters: { get }, stats: { get: stats } }) as never; // the types of rows are the caller's claim
}
