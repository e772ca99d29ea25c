/**
 * The tag that `postgres()` returns, with the members that those of transactions and reserved connections lack.
 *
 * @module
 */

import { leftOut } from "../statements.ts";
import { batchOn } from "./statements/batch.ts";
import type { Config } from "./options/config.ts";
import { PostgresError, rethrow } from "./errors.ts";
import { Instance } from "./instance.ts";
import { reserve } from "./transactions/reserved-tag.ts";
import type { Work } from "./transactions/scopes.ts";
import { CLOSE } from "./statements/send.ts";
import { optionsOf } from "./options/shown-options.ts";
import { tagOf } from "./tag.ts";
import { begin } from "./transactions/begin.ts";
import type { Sql } from "./types.ts";

export function rootTag(config: Config): Sql {
  const instance = new Instance(config);
  const members = {
    batch: batchOn(instance),
    begin: (first: string | Work, second?: Work) => begin(instance, first, second),
    reserve: () => reserve(instance),
    listen: (...given: Parameters<Instance["listen"]>) => instance.listen(...given).catch(rethrow),
    end: instance.end.bind(instance),
    close: () => instance.close(),
    [Symbol.asyncDispose]: () => instance.end(),
    parameters: instance.connections.parameters,
    options: optionsOf(config),
    CLOSE,
    END: CLOSE,
    PostgresError,
    // `holdfast/postgres-js` would retry over these retries, if `postgres` is an alias.
    [Symbol.for("holdfast.dropIn")]: true,
    subscribe: leftOut(
      "subscribe()",
      "Use sql.listen() with a trigger, or keep postgres.js for logical replication",
    ),
    largeObject: leftOut("largeObject()", "Use the functions lo_get() and lo_put()"),
  };
  const sql = Object.assign(tagOf(instance), members);
  const stats = (): object => instance.stats.read(instance.waitingForTurn);
  return Object.defineProperties(sql, { stats: { get: stats } }) as never; // the types of rows are the caller's claim
}
