/**
 * `sql.reserve()`. kysely-postgres-js reserves a connection for each statement, so a lock or a `set` that the tag would
 * refuse on a pool ends with its statement. That shows only at the release, and is thrown there.
 *
 * @module
 */

import { kyselyAdvice, ReleaseCheck } from "../../../shared/query-builders/lone-statement.ts";
import { rethrow } from "./errors.ts";
import type { Instance } from "./instance.ts";
import type { Place } from "./query.ts";
import type { Result } from "./results.ts";
import { tagOf } from "./tag.ts";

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
  // The one session of `max: 1` outlasts the release.
  if (place.config.options.max === 1) return Object.assign(tagOf(place), { release: released });
  const check = new ReleaseCheck((plan) =>
    `Its connection was released right after it. Under Kysely, ${
      kyselyAdvice(plan)
    }, or use the option max: 1`
  );
  const run: Place["run"] = (sent, work) =>
    place.run(sent, (on, plan) =>
      check.run(plan, () => work(on, plan), (result) => ({
        rows: result as Result,
        count: (result as Result).count ?? 0,
        query: async (question) => (await on.query(question)).rows,
      })));
  function release(): void {
    released();
    check.throwIfUnused();
  }
  return Object.assign(tagOf({ ...place, run }), { release });
}
