/** The life of a process: one call, `close()`, and an exit that leaves no time for anything else. */

import process from "node:process";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Store } from "../../../../mod.ts";
import { callThrough, optionsOf } from "./client.ts";
import type { Invocation } from "./invocation.ts";

export async function runProcess(openStore: (invocation: Invocation) => Store): Promise<never> {
  const invocation: Invocation = JSON.parse(process.argv[2] ?? "");
  const store = invocation.store === "none" ? undefined : openStore(invocation);
  const db = connect(invocation.urls, optionsOf(invocation, store));
  console.log(JSON.stringify(await callThrough(db, invocation)));
  await db.close();
  process.exit(0);
}
