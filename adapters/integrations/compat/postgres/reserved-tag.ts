/**
 * `sql.reserve()`. kysely-postgres-js reserves a connection for each statement, so a lock or a `set` that the tag would
 * refuse on a pool ends with its statement. That shows only at the release, and is reported there.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import { UsageError } from "../../../../mod.ts";
import type { Left } from "../../../../src/statement/session/session-use.ts";
import { warnOnce } from "../../../shared/postgres/protocol/warn-once.ts";
import { rethrow } from "./errors.ts";
import type { Instance } from "./instance.ts";
import type { Place } from "./query.ts";
import { tagOf } from "./tag.ts";

const ADVICE =
  "Under Kysely, run it with what needs it in db.connection().execute(…), or use the option max: 1";

export function reserve(instance: Instance): Promise<unknown> {
  return new Promise((onReserved, onError) => {
    instance.withConnection((connection) =>
      new Promise<void>((released) =>
        onReserved(reservedTag(instance.placeOn(connection), released))
      )
    ).catch(onError);
  }).catch(rethrow);
}

function reservedTag(place: Place, released: () => void): object {
  let count = 0;
  /** What its only statement has left, until the program has had the time to use that. */
  let unused: Left | undefined;
  const run: Place["run"] = (text, work) => {
    unused = undefined;
    if (++count > 1 || place.config.options.max === 1) return place.run(text, work);
    return place.run(text, async (on, plan) => {
      const result = await work(on, plan);
      if (count === 1 && plan.loss && plan.left && isCertain(plan.left, result)) {
        unused = plan.left;
        setImmediate(() => unused = undefined);
      }
      return result;
    });
  };
  function release(): void {
    const left = unused;
    unused = undefined;
    released();
    if (left === undefined) return;
    const problem =
      `${left.by} has no effect, because its connection was released right after it. ${ADVICE}`;
    // The caller would go on as the lock's owner.
    if (left.state === "lock") throw new UsageError(problem);
    warnOnce(problem);
  }
  return Object.assign(tagOf({ ...place, run }), { release });
}

/** A statement without a row has taken no lock, and `pg_try_advisory_lock()` only if it says so. */
function isCertain({ state, by }: Left, result: unknown): boolean {
  if (state !== "lock") return true;
  const values: unknown[] = Object.values(Object((result as unknown[])[0]) as object);
  return by.includes("_try_")
    ? values.includes(true) && !values.includes(false)
    : values.length > 0;
}
