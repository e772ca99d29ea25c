/**
 * Waits for one of the open connections that callers use, if no new one can be opened.
 *
 * @module
 */

import type { Lease, Waiter } from "./lease.ts";
import type { Pool } from "./pool.ts";
import { beginWait, type Bound } from "../async/wait.ts";

/**
 * The next connection that is returned, after a wait in the callers' queue; `undefined`: none
 * within the limit.
 */
export function nextFree(
  pool: Pool,
  bound: Bound,
  wasRefused: boolean,
): Promise<Lease | undefined> {
  return new Promise((resolve) => {
    const end = beginWait(bound, (how) => {
      if (how === "done") return;
      pool.forget(waiter);
      resolve(undefined);
    });
    const granted = (lease?: Lease): void => {
      end("done");
      resolve(lease);
    };
    const waiter: Waiter = { waitsSince: 0, wasRefused, granted, refused: () => granted() };
    const lease = pool.acquire(waiter, bound.clock.now());
    if (lease) granted(lease);
  });
}
