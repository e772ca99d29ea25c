/**
 * The store's record of endpoints that lead to another database of the cluster. Such an address is
 * right for another application, so the bar holds only for clients with the same first endpoint.
 * It is stored as a bar of another cluster, with a hash of that endpoint for the system identifier.
 * Earlier releases keep it, and obey it until they have asked the server.
 *
 * @module
 */

import type { Decision } from "../model/decision.ts";
import { digest } from "../model/digest.ts";
import { updateTopology } from "../topology/update-topology.ts";
import type { DecisionRecord } from "./rules/take-over.ts";
import { serverOf } from "./server-identity.ts";
import type { SharingClient } from "./state.ts";

const PREFIX = "for-";

/** The `system` of this client's bars. */
export function barScope(client: SharingClient): string {
  const [first = ""] = client.endpoints.keys();
  return PREFIX + digest(serverOf(client, first));
}

function isDatabaseBar({ reason, system }: Decision): boolean {
  return reason === "foreign" && system?.startsWith(PREFIX) === true;
}

/** Applies the bars that hold for this client, and returns the record without any bar of a database. */
export function applyDatabaseBars(client: SharingClient, record: DecisionRecord): DecisionRecord {
  const bars = new Map(record.bars);
  for (const [id, bar] of record.bars) {
    if (!isDatabaseBar(bar)) continue;
    bars.delete(id);
    if (bar.system === barScope(client)) updateTopology(client, { type: "otherDatabase", id });
  }
  return { ...record, bars };
}
