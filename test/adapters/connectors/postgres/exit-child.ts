/** A script that forgets to close: it ends when its last call has, on every runtime. */

import process from "node:process";
import { createHoldfast } from "../../../../mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";

const db = createHoldfast({
  endpoints: [{ id: "a", connector: postgres(process.argv[2] ?? "") }],
  // Without the last word these connections would keep the process alive for ever.
  pool: { min: 2, idleTimeoutMs: 0, allowExitOnIdle: true },
});
await db.query("select 1");
void db.query("select 'done' as said from pg_sleep(0.5)").then(({ rows }) => {
  console.log(rows[0]?.["said"]);
});
