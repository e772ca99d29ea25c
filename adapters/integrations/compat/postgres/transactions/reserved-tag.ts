/**
 * `sql.reserve()`. kysely-postgres-js reserves a connection for each statement, so a lock or a `set` that the tag would
 * refuse on a pool ends with its statement. That shows only at the release, and is thrown there.
 *
 * @module
 */

import type { ReservedConnection } from "../../../../../mod.ts";
import { kyselyAdvice, ReleaseCheck } from "../../../../shared/query-builders/lone-statement.ts";
import { batchOn } from "../statements/batch.ts";
import { rethrow } from "../errors.ts";
import type { Instance } from "../instance.ts";
import { whenLost } from "../one-session/one-connection.ts";
import { Pinned } from "./pinned.ts";
import type { Place } from "../place.ts";
import { Result } from "../statements/results.ts";
import { tagOf } from "../tag.ts";
import { withdrawable } from "../statements/cancellation.ts";

export function reserve(instance: Instance): Promise<unknown> {
  return withdrawable(instance.stats, (onConnection) =>
    new Promise((onReserved, onError) => {
      instance.withConnection((connection) =>
        new Promise<void>((released) => {
          onConnection();
          onReserved(reservedTag(instance, connection, released));
        })
      ).catch(onError);
    }).catch(rethrow));
}

function reservedTag(instance: Instance, on: ReservedConnection, released: () => void): object {
  const pinned = new Pinned(instance), whole = pinned.placeOn(on);
  // The one session of `max: 1` outlasts the release.
  const check = instance.config.options.max === 1
    ? undefined
    : new ReleaseCheck((plan) =>
      `Its connection was released right after it. Under Kysely, ${
        kyselyAdvice(plan)
      }, or use the option max: 1`
    );
  const place = check ? checkedPlace(whole, check) : whole;
  // A program need not release a connection that is lost.
  const stopWatching = whenLost(on, (error) => {
    pinned.noteLoss(on, error);
    released();
  });
  const mayLeaveOpen = !check && on.transactionState === "idle";
  function release(isDisposed: boolean): void {
    stopWatching();
    // On the one session, later writes of any caller would join its transaction, and be lost. That of a lone statement
    // goes on, because Kysely sends its `commit` by another reservation.
    const rollsBack = mayLeaveOpen && !pinned.isReleased && (isDisposed || pinned.sent > 1);
    pinned.isReleased = true;
    void pinned.inTurn(on, async () => {
      if (rollsBack) await pinned.rollBackIfOpen(on);
      released();
    });
    check?.throwIfUnused();
  }
  return Object.assign(tagOf(place), {
    batch: batchOn(place),
    cancel: pinned.cancel,
    release: () => release(false),
    [Symbol.dispose]: () => release(true),
    [Symbol.asyncDispose]: () => Promise.resolve().then(() => release(true)),
  });
}

function checkedPlace(place: Place, check: ReleaseCheck): Place {
  const run: Place["run"] = (sent, work) =>
    place.run(sent, (on, plan) =>
      check.run(plan, () => work(on, plan), (result) => ({
        rows: result as Result,
        count: result instanceof Result ? result.count ?? 0 : 0,
        query: async (question) => (await on.query(question)).rows,
      })));
  const atomically: Place["atomically"] = (start) =>
    place.atomically((inside) => start(checkedPlace(inside, check)));
  return { ...place, run, atomically };
}
