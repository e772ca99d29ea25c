/**
 * Behind a transaction pooler, refuses a call of a function or a procedure that takes a session advisory lock and does not
 * release it. Such a lock cannot be moved to a second connection.
 *
 * @module
 */

import {
  clientFailure,
  type HealthEndpoint,
  knownLending,
  type Lease,
  lendingFor,
} from "../../../../src/entries/native-session.ts";
import type { ClientGroup } from "../client-group.ts";
import type { LocksOfCode } from "./lock-call.ts";
import { notPlain } from "./lock-errors.ts";

/** Called before a statement with these `names` is sent on `lease`. Returns `undefined` if there is nothing to find out. */
export function refuseHiddenLock(
  { catalog, session }: ClientGroup,
  endpoint: HealthEndpoint,
  lease: Lease,
  names: readonly string[],
): Promise<void> | undefined {
  const { connection } = lease;
  const isHarmless = knownLending(endpoint, connection) === "kept" ||
    connection.transactionState === "failed";
  if (isHarmless) return undefined;
  const refuse = async (found: LocksOfCode | undefined): Promise<void> => {
    if (!keepsLock(found)) return;
    await lendingFor(endpoint, connection, session);
    const lending = knownLending(endpoint, connection) ?? "unknown";
    if (lending === "kept") return;
    const error = notPlain(endpoint, lending, "a function in the statement");
    throw clientFailure(undefined, error.message, error);
  };
  const known = catalog.effectsOf(names);
  if (known || catalog.isPaused) return keepsLock(known) ? refuse(known) : undefined;
  return catalog.lookUp(names, async (text) => (await session.askOver(lease, text)).rows)
    .then(refuse);
}

function keepsLock(found: LocksOfCode | undefined): boolean {
  return found?.takesLock === true && !found.releasesLock;
}
