/**
 * One connection that listens on the primary. It belongs to no pool: it takes no call's place, and waits for none.
 *
 * @module
 */

import { boundOf, wait, type Waiting, withTimeout } from "../async/wait.ts";
import { searchPrimary } from "../failover/waiting/find-primary.ts";
import { investigateRefusal } from "../failover/waiting/refused-write.ts";
import { lendingOf } from "../health/detect-pooler.ts";
import { isRemoved } from "../health/probes/is-monitored.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { GracefulClose } from "../pool/graceful-close.ts";
import { openConnection } from "../pool/open-connection.ts";
import { noResponse } from "../pool/pool-failure.ts";
import type { Connection, Connector } from "../ports/connector.ts";
import type { RoleReport } from "../model/role-report.ts";
import type { SessionClient } from "../sessions/state.ts";
import { awaitsComparison } from "../topology/uncompared-database.ts";
import { isReplacedPrimary } from "../transactions/pinned-statement.ts";
import { needsDirectUrl, noPrimary, notOnPrimary, unsupported } from "./listen-errors.ts";
import type { ListeningScope } from "./state.ts";
import { sendText } from "../pool/send.ts";
import { quoteName } from "../model/values/spelling.ts";
import { requestCheck } from "../health/probes/requests.ts";

/** The time between two heartbeats where `probe.intervalMs` is 0: that option's default. */
const HEARTBEAT_MS = 10_000;
/** An answer may take this many times `probe.timeoutMs`: giving up a slow connection loses notifications (our choice). */
const PROBE_TIMEOUTS = 5;

export function canListen(connector: Connector): boolean {
  const { dialect, transport, listens = transport === "socket" } = connector.direct ?? connector;
  return dialect === "postgres" && listens;
}

/** The endpoint to listen on. `isInDoubt`: the known roles have just led to a failure. */
export async function selectPrimary(
  scope: ListeningScope,
  place: Waiting,
  isInDoubt: boolean,
): Promise<HealthEndpoint> {
  const { client } = scope;
  const known = (): HealthEndpoint | undefined =>
    [...client.endpoints.values()].find((one) =>
      isPrimary(client, one) && one.circuit.phase !== "isolated"
    );
  if (isInDoubt || !known()?.member.said) {
    // A client that is ready to be suspended makes no probes.
    client.suspension?.noteCall();
    await wait(place, undefined, client.settings.pool.connectTimeoutMs, searchPrimary(scope));
  }
  const endpoint = known();
  if (!endpoint) throw noPrimary(client);
  if (!canListen(endpoint.connector)) throw unsupported(endpoint.connector);
  return endpoint;
}

/** As for a write, a client's only endpoint counts as the primary until its role is known. */
function isPrimary(client: SessionClient, endpoint: HealthEndpoint): boolean {
  const { role, draining } = endpoint.member;
  return (role === "primary" || role === "unknown" && client.endpoints.size === 1) && !draining &&
    !isRemoved(client, endpoint) && !awaitsComparison(client, endpoint);
}

export class ListeningConnection {
  readonly endpoint: HealthEndpoint;
  /** The channels that the server listens on. */
  readonly channels: Set<string> = new Set();
  readonly processId: number | undefined;
  heartbeatAt = 0;
  readonly #scope: ListeningScope;
  readonly #place: Waiting;
  readonly #connection: Connection;
  /** The endpoint's generation when this was opened. */
  readonly #generation: number | undefined;
  #firstReport: RoleReport | undefined;

  /** `place`: ends the connection's waits. */
  static async open(
    scope: ListeningScope,
    place: Waiting,
    endpoint: HealthEndpoint,
    events: Pick<Connection, "onLost" | "onNotification">,
  ): Promise<ListeningConnection> {
    const connector = endpoint.connector.direct ?? endpoint.connector;
    const bound = boundOf(place, scope.client.settings.pool.connectTimeoutMs);
    const connection = await openConnection(connector, bound);
    try {
      if (!("onNotification" in connection)) {
        throw connection.isPooled === true
          ? needsDirectUrl(endpoint, true)
          : unsupported(connector);
      }
      const opened = new ListeningConnection(scope, place, endpoint, connection);
      const isOwn = connection.hasOwnSession
        ? await withTimeout(
          connection.hasOwnSession(),
          { ...bound, limitMs: 2 * bound.limitMs },
          silent,
        )
        : undefined;
      if (isOwn === false) throw needsDirectUrl(endpoint, true);
      // A `directUrl` may lead to a pooler too. What its test finds does not hold for the endpoint.
      const tested = connector === endpoint.connector ? endpoint : { ...endpoint, connector };
      const lending = isOwn
        ? "kept"
        : await withTimeout(lendingOf(scope, tested, connection), bound, silent);
      if (lending !== "kept") throw needsDirectUrl(endpoint, lending === "lent");
      await opened.heartbeat();
      Object.assign(connection, events);
      return opened;
    } catch (error) {
      connection.destroy();
      throw error;
    }
  }

  constructor(
    scope: ListeningScope,
    place: Waiting,
    endpoint: HealthEndpoint,
    connection: Connection,
  ) {
    this.endpoint = endpoint;
    this.#scope = scope;
    this.#place = place;
    this.#connection = connection;
    this.processId = connection.processId;
    this.#generation = endpoint.member.generation;
  }

  /** Throws if the connection is lost, or if another server has become the primary. Sends nothing. */
  check(): void {
    const { endpoint } = this;
    const { client } = this.#scope;
    if (!this.#connection.usable) throw this.#connection.endedBy ?? silent();
    if (!isPrimary(client, endpoint) || isReplacedPrimary(client, endpoint) || this.#hasMoved) {
      throw notOnPrimary(endpoint);
    }
  }

  /** Asks the server for its role. Nothing else would show that a firewall has dropped the connection. */
  async heartbeat(): Promise<void> {
    const scope = this.#scope;
    const { runtime, settings, endpoints } = scope.client;
    const report = await this.#answer(this.#connection.inspect());
    if (report.role !== "primary") throw notOnPrimary(this.endpoint);
    this.heartbeatAt = runtime.clock.now() + (settings.probe.intervalMs || HEARTBEAT_MS);
    if (!this.#firstReport) {
      this.#firstReport = report;
      return;
    }
    // After a switchover the old primary may stay up, and a client that only listens has no write refused.
    if (report.refusesWrites === true) {
      scope.keep(investigateRefusal(scope, this.endpoint));
    } else if (!runtime.background && endpoints.size > 1) scope.keep(searchPrimary(scope));
  }

  /** Listens on those of the channels that it does not listen on, and unlistens the others: all, or none. */
  async toggle(channels: readonly string[]): Promise<void> {
    const statements = channels.map((name) =>
      `${this.channels.has(name) ? "unlisten" : "listen"} ${quoteName(name)}`
    );
    await this.#answer(sendText(this.#connection, statements.join("; ")));
    for (const name of channels) if (!this.channels.delete(name)) this.channels.add(name);
  }

  destroy(): void {
    this.#connection.onNotification = undefined;
    this.#connection.onLost = undefined;
    this.#connection.destroy();
  }

  close(): Promise<void> {
    const closer = new GracefulClose(this.#scope.runtime.clock, () => true);
    closer.close(this.#connection);
    return closer.whenDone();
  }

  /** Whether the endpoint's address leads to another primary than this connection does. */
  get #hasMoved(): boolean {
    const own = this.#firstReport;
    const { system = own?.system, generation } = this.endpoint.member;
    if (own?.system !== undefined && own.system !== system) return true;
    if (own?.generation === undefined || generation === undefined) return false;
    // This connection may have reached a new primary before any probe did.
    return generation === this.#generation
      ? generation > own.generation
      : generation !== own.generation;
  }

  /** Waits on while the endpoint answers no probe either: a new connection would do no better, and lose notifications. */
  async #answer<T>(answer: Promise<T>): Promise<T> {
    const scope = this.#scope;
    const { settings: { probe: { timeoutMs } }, endpoints } = scope.client;
    let limitMs = (PROBE_TIMEOUTS - 1) * timeoutMs;
    while (await wait(this.#place, undefined, limitMs, answer) === "late" && this.#firstReport) {
      this.check();
      if (endpoints.size > 1) scope.keep(searchPrimary(scope));
      const asked = requestCheck(scope, this.endpoint).then((found) =>
        found.alive ? found.report : undefined
      );
      if (await Promise.race([asked, answer])) break;
      limitMs = timeoutMs;
    }
    return await withTimeout(
      answer,
      boundOf(this.#place, this.#place.over ? 0 : timeoutMs),
      silent,
    );
  }
}

function silent(): Error {
  return noResponse("The connection has stopped answering");
}
