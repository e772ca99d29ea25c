/** Awaits calls that have no socket open, and never closes its clients. Run by `waiting-process.test.ts`. */

import process from "node:process";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, type HoldfastError } from "../../../mod.ts";

const [, , wait] = process.argv;
const connector = scripted({ latencyMs: 20 });
const db = createHoldfast({
  endpoints: [{ id: "a", connector }],
  pool: { max: wait === "a full pool" ? 1 : 2 },
  alerts: false,
});
await db.reserve();
if (wait === "a silent server") connector.answer = () => "silence";
if (wait === "a dead server") connector.die();
const outcome = await db.query(
  "select 1",
  [],
  wait === "a new connection" ? {} : { timeoutMs: 300 },
)
  .then(() => "answered", (error: HoldfastError) => `failed: ${error.code}`);
process.stdout.write(outcome);
