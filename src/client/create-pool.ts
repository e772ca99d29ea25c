/**
 * Connection pools: how those of an endpoint are made, one for the process and one for each request
 * that needs its own.
 *
 * @module
 */

import { isAboutServer } from "../outcomes/about-server.ts";
import type { Connection, Connector } from "../ports/connector.ts";
import { noteConnect } from "../health/probes/connect-time.ts";
import type { PoolLimits, PoolWatch } from "../pool/pool-limits.ts";
import { keepsConnection } from "./idle-duties.ts";
import type { Settings } from "./settings.ts";
import type { ClientState } from "./client-state.ts";
import { needsReport } from "../health/probes/requests.ts";

/**
 * The longest idle time of a connection to a database that scales to zero: some count an open
 * connection as use (Aurora Serverless), and others close it themselves after this time (Neon).
 */
const ASLEEP_IDLE_MS = 300_000;

/**
 * Where the process is frozen between requests, a connection is validated after this idle time: a frozen process does not
 * notice that the server has closed it. HikariCP validates after the same time (`aliveBypassWindowMs`).
 */
const FROZEN_VALIDATE_MS = 500;

/** What changes in the limits of a process's pools on a platform that freezes it. */
export function frozenLimits({ runtime, settings: { pool } }: ClientState): Partial<PoolLimits> {
  if (runtime.freezes?.() !== true) return {};
  const validateAfterIdleMs = Math.min(pool.validateAfterIdleMs, FROZEN_VALIDATE_MS);
  return { mayFreeze: true, validateAfterIdleMs };
}

/** The limits of a pool with these numbers of connections. */
export function limitsOf(
  { pool, probe }: Settings,
  connector: Connector,
  min: number,
  max: number,
): PoolLimits {
  const sleeps = connector.scalesToZero === true;
  const idleTimeoutMs = Math.min(pool.idleTimeoutMs || Infinity, ASLEEP_IDLE_MS);
  return {
    ...pool,
    max,
    // A minimum of open connections would keep the database awake while it is not in use.
    min: sleeps ? 0 : Math.min(min, max),
    idleTimeoutMs: sleeps ? idleTimeoutMs : pool.idleTimeoutMs,
    validateTimeoutMs: probe.timeoutMs,
  };
}

/**
 * Turns the events of a pool into events of the client. `onHandshake` takes in what the server reported in the handshake;
 * `isAlive` finds out whether the endpoint answers.
 */
export function watchPool(
  client: ClientState,
  id: string,
  onHandshake: (connection: Connection, askedAt: number) => void,
  isAlive: () => Promise<boolean>,
): PoolWatch {
  return {
    opened: (connection, askedAt, because) => {
      const endpoint = client.endpoints.get(id);
      // A connection that was opened for a probe or a failover is not timed here: the probe has
      // recorded its connect time.
      if (
        endpoint && because !== "a probe left it" && because !== "a failover left it"
      ) {
        noteConnect(client, endpoint, askedAt);
      }
      client.bus.emit({ type: "connection", endpoint: id, change: "opened", because });
      onHandshake(connection, askedAt);
    },
    asksRole: () => needsReport(client, client.endpoints.get(id)),
    closed: (because) =>
      client.bus.emit({ type: "connection", endpoint: id, change: "closed", because }),
    keepsOne: () => keepsConnection(client, id),
    isPaused: () => client.suspension?.isPaused === true,
    refused: (failure, giveUp) => {
      // A failed login says nothing about the open connections, so the callers go on waiting for
      // one. Those that wait for long start a probe themselves.
      const endpoint = client.endpoints.get(id);
      if (!endpoint || !isAboutServer(failure, endpoint.connector.dialect)) return;
      void isAlive().then((answers) => {
        if (!answers) giveUp();
      });
    },
  };
}
