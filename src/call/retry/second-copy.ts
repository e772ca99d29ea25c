/**
 * The second copy of a read: one that was hedged, lost its connection, or is stuck in a pipeline. A `select` can write
 * through a view, which its text does not show. So the database has to refuse the second copy if it writes, and then the
 * outcome of the first one counts.
 *
 * @module
 */

import type { HealthEndpoint } from "../../health/state.ts";
import { learnWrite } from "../../statement/statement-cache.ts";
import type { CallClient, ClassifiedFailure, Operation } from "../state.ts";
import { isOnlyReplica } from "../../model/topology.ts";

/** Records an attempt that may have run the statement. On a replica it cannot have written. */
export function recordLostCopy(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): void {
  operation.mayHaveRun = true;
  if (operation.safety !== "read" || operation.isIdempotent) return;
  if (isOnlyReplica(endpoint.member) || operation.batch) return;
  operation.isSecondCopy = true;
  operation.firstCopy ??= { endpoint, failed };
}

/** The database refused a read because it writes: from now on its text goes to the primary, and is sent once. */
export function rememberWrite(client: CallClient, { plan }: Operation): void {
  learnWrite(client.plans, plan, client.dialect);
}

/** The same, for a call that goes on. */
export function treatAsWrite(client: CallClient, operation: Operation): void {
  operation.mayOnlyRead = false;
  if (operation.work !== "read" && !operation.isSecondCopy) return;
  operation.work = "write";
  operation.safety = "write";
  rememberWrite(client, operation);
}
