/**
 * The objects on which a COPY can run.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { TransferHost } from "../../../src/streaming/host.ts";
import type { Queryable, Transaction } from "../../../src/transaction.ts";

/** Where a COPY runs: a session, a transaction, a reserved connection, or a client (in its current session). */
export type CopyTarget = Queryable;

/** Returns the target's internal handle for running a COPY. Throws a `UsageError` if the target is invalid. */
export function hostOf(target: CopyTarget): TransferHost {
  const host = (target as Partial<Transaction> | undefined)?.["~transferHost"];
  if (host !== undefined) return host;
  throw new UsageError(
    "The first argument of a COPY is a client, a session, a transaction or a reserved connection. With a " +
      'client of "holdfast/pg", use pg-copy-streams',
  );
}
