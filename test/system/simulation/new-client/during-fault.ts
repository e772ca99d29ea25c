/** Compares calls that begin early in a fault, and go on while the servers change. */

import { DRY_WRITE, READ } from "./connector.ts";
import { type Outcome, primaryRead, statement, transaction, visit } from "./requests.ts";
import { askBoth, describeBoth, type Scene } from "./scene.ts";

const MAX_START_MS = 2_500;
/** Each client checks the servers at its own times, so one may miss a server that returns at the end of the wait. */
const SAFE_WAIT_MS = 25_000;

/**
 * A new client is served if the warm one is. The reverse need not hold: only the warm one has connections from before
 * the fault, on which a write becomes ambiguous.
 */
export async function compareDuringFault(scene: Scene, cookie: string | undefined): Promise<void> {
  const { world, cluster, report } = scene;
  const isServed = ({ result }: Outcome): boolean => cluster.find(result) !== undefined;
  const isServedInTime = (one: Outcome): boolean => isServed(one) && one.elapsedMs <= SAFE_WAIT_MS;
  await world.delay(Math.ceil(world.random() * MAX_START_MS));
  const calls = {
    "write": askBoth(scene, "write", statement(DRY_WRITE)),
    "transaction": askBoth(scene, "transaction", transaction(DRY_WRITE)),
    "read of the primary": askBoth(scene, "read of the primary", primaryRead(READ)),
    "read": askBoth(scene, "read", statement(READ)),
    "read with a cookie": askBoth(scene, "read with a cookie", visit(READ, cookie)),
  };
  const [warmWrite] = await calls.write;
  for (const [name, call] of Object.entries(calls)) {
    const [warm, fresh] = await call;
    const detail = describeBoth(warm, fresh);
    if (isServedInTime(warm) && !isServed(fresh)) {
      report({ kind: `${name} during a fault: warm is served, new ${fresh.result}`, detail });
    } else if (isServedInTime(warmWrite) && !isServed(warm)) {
      report({
        kind: `${name} during a fault: warm ${warm.result}, but its write is served`,
        detail,
      });
    }
  }
}
