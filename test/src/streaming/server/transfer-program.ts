/** Prints the scenario's outcome for the URL in its argument. */

import process from "node:process";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { runScenario } from "./transfer-scenario.ts";

const db = connect(process.argv[2] ?? "");
console.log(JSON.stringify(await runScenario(db)));
await db.close();
