/**
 * `npm run cluster`: a real PostgreSQL primary with a replica, for rehearsing outages with any application. It leaves
 * nothing behind.
 */

import process from "node:process";
import { messageOf } from "../../src/model/failure.ts";
import { LocalCluster } from "./local-cluster.ts";
import { abortOnSignals, takeCommands } from "./prompt.ts";

async function main(): Promise<void> {
  if (process.argv.length > 2) {
    throw new Error(
      "npm run cluster takes no arguments. It lists its commands when it has started.",
    );
  }
  const stopped = abortOnSignals();
  console.log("Starting a primary and a streaming replica …");
  await using cluster = await LocalCluster.start(1);
  const [primary, replica] = cluster.urls;
  console.log("Put these lines into .dev.vars or .env. They are new at each start.\n");
  console.log(`DATABASE_URL=${primary}\nREPLICA_URL=${replica}\n`);
  await takeCommands(cluster, stopped);
  console.log("\nStopping the servers and deleting their data.");
}

await main().catch((error: unknown) => {
  console.error(messageOf(error));
  process.exitCode = 1;
});
