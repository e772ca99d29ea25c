/**
 * Collects all facts about one address. Every query is read-only and has a timeout, and a failure becomes a finding.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, type Connector, Failure } from "../../../../../mod.ts";
import type { Address } from "../../../../shared/postgres/config/addresses.ts";
import {
  CLOSED_BY_PEER,
  connectFailureFinding,
  interruptedFinding,
  OTHER_SERVICE,
} from "../checks/reachability.ts";
import type {
  InspectedServer,
  Inspection,
  NetworkPath,
  PoolMode,
  ServerFacts,
  UrlHost,
} from "../facts.ts";
import { nameOfAddress } from "../format.ts";
import { queryServerFacts } from "./server-facts.ts";
import { encryptionOf } from "./encryption.ts";
import { identifyService } from "./banner.ts";
import { addressesOf, ofOneFamily } from "./host-addresses.ts";
import { detectPoolMode } from "./pool-mode.ts";
import { QUERY_TIMEOUT_MS, type ScalarQuery, scalarQueryOn, toFailure } from "./queries.ts";
import { spareConnections, survey } from "./survey.ts";

/** The timeout of one connection attempt: the client's default for `execution.timeout.connectionMs`. */
const CONNECT_MS = 5_000;
/** How long to wait in total for a server that is starting, or resuming from scale-to-zero. */
const WAKE_MS = 15_000;
/**
 * The maximum number of connection attempts if the peer keeps closing the connection. A load balancer does so when the
 * server it chose is down, and a retry may reach another server.
 */
const MAX_HANG_UPS = 4;
/** How long to wait for a banner. MySQL, SSH and mail servers send theirs immediately. */
const BANNER_TIMEOUT_MS = 1_000;
const RETRY_DELAY_MS = 250;
const ROUND_TRIPS = 5;

/** An address to inspect, with its connector. */
export interface InspectionTarget {
  readonly urlHost: UrlHost;
  readonly address: Address;
  readonly connector: Connector;
  /** Connects to one IP address of the host. */
  readonly connectAt: (ip: string) => Connector["connect"];
}

/** Connects to the address, and inspects every server behind it. Never rejects. */
export async function inspectTarget(target: InspectionTarget): Promise<Inspection> {
  const { urlHost } = target;
  const startedAt = performance.now();
  const elapsedMs = (): number => performance.now() - startedAt;
  let connection: Connection;
  try {
    connection = await connectWithRetries(target);
  } catch (error) {
    return {
      urlHost,
      failureFinding: connectFailureFinding(urlHost, toFailure(error), elapsedMs()),
    };
  }
  const firstMs = elapsedMs();
  let first: readonly [ServerFacts, NetworkPath];
  try {
    first = await inspectFirstConnection(target, connection, firstMs);
  } catch (error) {
    return { urlHost, failureFinding: interruptedFinding(urlHost, toFailure(error)) };
  } finally {
    await connection.close();
  }
  return await inspectAllServers(target, ...first);
}

/** Connects, and retries if the server is starting, does not respond after the TCP handshake, or disconnects. */
async function connectWithRetries({ urlHost, connector }: InspectionTarget): Promise<Connection> {
  const startedAt = performance.now();
  for (let tries = 1;; tries++) {
    try {
      return await connector.connect({ timeoutMs: CONNECT_MS });
    } catch (error) {
      const failure = toFailure(error);
      if (failure.code === "PROTOCOL") throw await otherServiceAt(urlHost) ?? failure;
      const isLast = performance.now() - startedAt > WAKE_MS - CONNECT_MS;
      if (isLast) throw failure;
      if (CLOSED_BY_PEER.has(failure.code ?? "") && tries < MAX_HANG_UPS) continue;
      if (!isWaking(failure)) throw failure;
      await sleep(RETRY_DELAY_MS);
    }
  }
}

/** Whether the server is starting (57P03), or has accepted the connection without responding yet. */
function isWaking({ code, judged }: Failure): boolean {
  return code === "57P03" || judged?.isThere === true;
}

/** A failure that names the other service at this address; `undefined` if the service sends no banner. */
async function otherServiceAt({ host, port }: UrlHost): Promise<Failure | undefined> {
  const name = await identifyService(host, port, BANNER_TIMEOUT_MS);
  if (name === undefined) return undefined;
  const facts = { origin: "network", phase: "connecting", connection: "broken" } as const;
  return new Failure({ ...facts, code: OTHER_SERVICE, message: name });
}

async function inspectFirstConnection(
  { urlHost, address, connector }: InspectionTarget,
  connection: Connection,
  firstMs: number,
): Promise<readonly [ServerFacts, NetworkPath]> {
  const query = scalarQueryOn(connection);
  const facts = await queryServerFacts(connection);
  const roundTripMs = await roundTripOf(query);
  const isPooled = connection.processId === undefined;
  const encryption = urlHost.isLocal ? undefined : await encryptionOf(address, QUERY_TIMEOUT_MS);
  const path = { urlHost, firstMs, nextMs: firstMs, roundTripMs, pooler: undefined, encryption };
  if (!isPooled && spareConnections(facts) < 1) return [facts, path];
  const startedAt = performance.now();
  const next = await connector.connect({ timeoutMs: QUERY_TIMEOUT_MS }).catch(toFailure);
  const nextMs = performance.now() - startedAt;
  const pooler = isPooled ? await poolerOf(query, next) : undefined;
  if (!(next instanceof Failure)) await next.close();
  return [facts, { ...path, nextMs, pooler }];
}

/** Discovers and inspects every server that the address leads to. */
async function inspectAllServers(
  target: InspectionTarget,
  first: ServerFacts,
  path: NetworkPath,
): Promise<Inspection> {
  const { urlHost, connector } = target;
  const ips = await addressesOf(urlHost.host);
  const connectByIp = ofOneFamily(ips).map(target.connectAt);
  const open = (index: number): Promise<Connection> => {
    const connect = connectByIp.length > 1 ? connectByIp[index % connectByIp.length] : undefined;
    const options = { timeoutMs: CONNECT_MS };
    return connect?.(options) ?? connector.connect(options);
  };
  const { servers, tried, failures } = await survey(open, first, path.pooler);
  const isBalanced = servers.length > 1;
  const ownNames = servers.map(ownNameOf);
  const serverOf = (facts: ServerFacts): InspectedServer => {
    const { ownAddress: own } = facts.settings;
    const name = ownNameOf(facts);
    // Name a server by its self-reported address only if that address is unique, and otherwise by a number. Servers in
    // containers, or behind a pooler on their own host, may all report the same address.
    const isUnique = name !== undefined && ownNames.indexOf(name) === ownNames.lastIndexOf(name);
    const behind = isUnique ? name : `server ${servers.indexOf(facts) + 1}`;
    return {
      ...path,
      ...facts,
      behind: isBalanced ? behind : undefined,
      isForwarded: own !== null && (own.port !== urlHost.port || !ips.includes(own.host)),
    };
  };
  const [firstServer = serverOf(first), ...others] = servers.map(serverOf)
    .toSorted((a, b) => (a.behind ?? "").localeCompare(b.behind ?? "", "en", { numeric: true }));
  const [failure] = failures;
  const failed = failure && { failed: { count: failures.length, tried, reason: failure.message } };
  return { urlHost, servers: [firstServer, ...others], ...failed };
}

function ownNameOf({ settings: { ownAddress: own } }: ServerFacts): string | undefined {
  return own === null ? undefined : nameOfAddress(own.host, own.port);
}

async function poolerOf(own: ScalarQuery, next: Connection | Failure): Promise<PoolMode> {
  // A second login that hangs indicates session mode: the idle first client holds the only server connection.
  if (next instanceof Failure) return next.judged?.isThere === true ? "session" : "unknown";
  try {
    return await detectPoolMode(own, next);
  } catch {
    return "unknown";
  }
}

/** The minimum of several round trips, since the slower samples include delays other than the network's. */
async function roundTripOf(query: ScalarQuery): Promise<number> {
  let shortest = Infinity;
  for (let i = 0; i < ROUND_TRIPS; i++) {
    const startedAt = performance.now();
    await query("select 1");
    shortest = Math.min(shortest, performance.now() - startedAt);
  }
  return shortest;
}
