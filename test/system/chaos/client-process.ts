/**
 * One client: a holdfast, its load and nothing else. It does as its parent says, may kill itself in the
 * middle of a failover, and ends when its parent hangs up.
 */

import process from "node:process";
import { createHoldfast, type Holdfast, type HoldfastEvent } from "../../../mod.ts";
import { instant } from "../../../bench/instant.ts";
import { seeded } from "../../support/virtual.ts";
import type { ClientOrder } from "./client.ts";
import { clientOptions } from "./client-options.ts";
import { Journal } from "./history.ts";
import { Workload } from "./workload.ts";

/** Told by the thousand, or of no use for a story. */
const UNTOLD: ReadonlySet<string> = new Set([
  "probe",
  "connection",
  "retry",
  "failed",
  "pool",
  "hedge",
  "ramp",
  "vitals",
]);

let db: Holdfast | undefined;
let journal: Journal | undefined;
let workload: Workload | undefined;
/** After so many more events of a failover this process kills itself. */
let fuse = Infinity;

process.on("message", (order: ClientOrder) => {
  void obey(order).then(() => process.send?.(order.do));
});
process.on("disconnect", () => process.exit());

async function obey(order: ClientOrder): Promise<void> {
  switch (order.do) {
    case "open":
      journal = new Journal(order.journal);
      db = createHoldfast(
        clientOptions(order.endpoints, order.promoter, (event) => hear(order.name, event)),
      );
      await db.discover();
      return;
    case "work":
      if (db === undefined || journal === undefined) throw new Error("It is not open");
      workload = new Workload(db, journal, order.name, seeded(order.seed));
      return;
    case "dieAt":
      fuse = order.events ?? Infinity;
      return;
    case "rest":
      await workload?.rest();
      for (const { id, pool } of db?.stats().endpoints ?? []) {
        journal?.told({
          client: id,
          at: instant(),
          type: "pipelined",
          says: String(pool.pipelined ?? 0),
        });
      }
      await db?.close();
      journal?.close();
      return;
    default:
      return order satisfies never;
  }
}

function hear(client: string, event: HoldfastEvent): void {
  if (UNTOLD.has(event.type)) return;
  const { type, at: _, ...facts } = event;
  journal?.told({ client, at: instant(), type, says: JSON.stringify(facts) });
  if (type === "failover" && --fuse < 0) {
    journal?.told({ client, at: instant(), type: "death", says: "kills itself" });
    process.kill(process.pid, "SIGKILL");
  }
}
