/** A script of `reuse.test.ts` that does not close its client. */

import process from "node:process";
import { connect } from "../../../../../adapters/connectors/neon/mod.ts";

const db = connect(JSON.parse(process.argv[2] ?? ""), { pool: { idleTimeoutMs: 0 } });
for (let n = 0; n < 3; n++) await db.transaction((tx) => tx.query("select 1"));
process.stdout.write("done");
