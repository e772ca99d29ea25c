/**
 * Applies an operator command to the database, before the command is recorded in the shared state.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Command, Snapshot } from "../../../src/model/shared-state.ts";

/**
 * Promotes the target of a failover or failback, and returns whether the command should be recorded in the shared
 * state. Throws the errors of `Holdfast.failover`, and a `UsageError` for an unknown endpoint.
 */
export async function runCommand(
  db: Holdfast,
  command: Command,
  snapshot: Snapshot,
): Promise<boolean> {
  refuseUnknown(db, command);
  const change = changeOf(command, snapshot);
  if (change === undefined) return true;
  // After a restart of the Durable Object, `db` does not know which endpoint is the primary. Load the shared state,
  // then query the endpoints for their roles.
  await db.tick();
  await db.discover();
  const { primary, disputed, endpoints } = db.stats();
  const isOutdated = endpoints.some(({ id, role }) => id === change.from && role === "outdated");
  if (primary === change.to) {
    // Nothing is promoted. Beside a replica the command chooses nothing either, and a later failback would reverse a
    // change that never happened.
    return command.type === "failback" || disputed !== undefined ||
      isOutdated;
  }
  // A failback must not choose an old primary that still runs, as a failover by name may.
  const options: { readonly timeoutMs?: number; readonly isFailback: boolean } = {
    isFailback: command.type === "failback",
  };
  await db.failover(change.from, change.to, options);
  return true;
}

/**
 * Rejects unknown endpoint ids. After a typo, the operator would otherwise think that a failing endpoint is isolated.
 */
function refuseUnknown(db: Holdfast, command: Command): void {
  const known = db.stats().endpoints.map(({ id }) => id);
  const named = "endpoint" in command
    ? [command.endpoint]
    : command.type === "failover"
    ? [command.from, command.to]
    : [];
  const unknown = named.find((id) => !known.includes(id));
  if (unknown === undefined) return;
  throw new UsageError(
    `There is no endpoint with the id ${JSON.stringify(unknown)}; endpoints: ${known.join(", ")}`,
  );
}

function changeOf(
  command: Command,
  { assignment }: Snapshot,
): { readonly from: string; readonly to: string } | undefined {
  switch (command.type) {
    case "failover":
      return command;
    case "failback":
      if (assignment === undefined) {
        throw new UsageError("Cannot fail back: no failover was commanded");
      }
      return assignment.back === true ? undefined : { from: assignment.to, to: assignment.from };
    case "isolate":
    case "release":
    case "remove":
    case "add":
      return undefined;
    default:
      return command satisfies never;
  }
}
