/**
 * Refuses a call that would run without its session's role and settings, as a whole or in part.
 *
 * @module
 */

import type { CallClient } from "../call/state.ts";
import { UsageError } from "../errors.ts";
import type { Plan } from "../statement/statement-cache.ts";

/** Throws a `UsageError`. Every endpoint counts, so that the outcome does not depend on the route. */
export function refuseSettings({ endpoints }: CallClient, { control, classification }: Plan): void {
  for (const { id, connector } of endpoints.values()) {
    if (connector.appliesSettings === true) continue;
    throw new UsageError(
      `The connector "${connector.name}" of endpoint "${id}" cannot apply a session's role and settings, ` +
        "so nothing was sent. holdfast/postgres, holdfast/postgres-js and holdfast/neon can",
      { endpoint: id },
    );
  }
  if (!control?.movesBoundary) return;
  if (classification.statements === 1 && !(control.endsOther && control.leavesOpen)) return;
  throw new UsageError(
    "A session's role and settings end with each transaction, and this text begins or ends one beside other work. " +
      "Nothing was sent: use transaction() or batch(), or send BEGIN and COMMIT by themselves",
  );
}
