/** Runs the cases in a process of Node or Bun, and prints the objects that stay reachable. */

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { CASES, createApplication } from "./lifetimes.ts";
import { Watcher } from "./watcher.ts";

/** Sockets and timers end soon after their owner. This limit only ends the wait for a leak. */
const MAX_COLLECTIONS = 100;

const { Bun, gc } = globalThis as { Bun?: { gc(isSync: boolean): void }; gc?: () => void };
const application = createApplication(JSON.parse(process.argv[2] ?? ""));
const watcher = new Watcher();

await application.pool.query("select 1");
for (const [name, play] of Object.entries(CASES)) {
  await play(application, watcher.of(name)).catch((cause) => {
    throw new Error(name, { cause });
  });
}
let reachable = watcher.reachable();
for (let count = 0; count < MAX_COLLECTIONS && reachable.length > 1; count++) {
  await sleep(100);
  if (Bun) Bun.gc(true);
  else gc?.();
  reachable = watcher.reachable();
}
await application.db.close();
process.stdout.write(JSON.stringify({ reachable }), () => process.exit());
