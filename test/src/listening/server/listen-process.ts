/** A process that only listens, until the notification "unlisten" or "close". */

import { AsyncLocalStorage } from "node:async_hooks";
import process from "node:process";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";

const db = connect(process.argv[2] ?? "", { pool: { allowExitOnIdle: true } });
const tenant = new AsyncLocalStorage<string>();
const first = await tenant.run("a", () => db.listen("other", () => {}));
const second = await db.listen("jobs", async (payload) => {
  console.log(payload, tenant.getStore() ?? "no tenant");
  await (payload === "close" ? db.close() : Promise.all([first.unlisten(), second.unlisten()]));
}, { onListen: ({ mayHaveMissed }) => console.log(mayHaveMissed ? "again" : "listening") });
