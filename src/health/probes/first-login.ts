/**
 * The login of an endpoint's first probe, beside those of the calls that wait for its report. It may be the one that is
 * slow. A pooler in session mode may even have given its last session to the others, which stay idle until the report comes.
 *
 * @module
 */

import { cancelAll, type CancelSet, wait } from "../../async/wait.ts";
import type { ConnectBound } from "../../pool/open-connection.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";
import { type BorrowedConnection, borrowIdle, borrowNew } from "./borrowed-connection.ts";

/** Logins that begin together end within this time. Only the probe's own brings the report without a round trip (our choice). */
const GRACE_MS = 100;

/** As `borrowNew`. If a connection of the pool opens well before, it takes that one, and cancels its own login. */
export function borrowFirst(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  bound: ConnectBound,
): Promise<BorrowedConnection> {
  const pool = scope.poolOf(endpoint);
  const cancels: CancelSet = new Set();
  const cancel = (): void => cancelAll(cancels);
  scope.cancels.add(cancel);
  const own = borrowNew(scope, endpoint, { ...bound, cancels });
  return new Promise((resolve, reject) => {
    const takeIdleIfLate = async (): Promise<void> => {
      if (await wait(scope, undefined, GRACE_MS, own) !== "late") return;
      const idle = borrowIdle(scope, endpoint, pool.takeIdle("probe"));
      if (!idle) return;
      resolve(idle);
      cancel();
    };
    pool.whenOpened(() => void takeIdleIfLate());
    void own.then(resolve, reject).then(() => {
      scope.cancels.delete(cancel);
      pool.whenOpened(undefined);
    });
  });
}
