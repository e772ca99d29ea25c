/**
 * Asks one place all that the findings are decided on. Everything is read, each question has a deadline, and whatever
 * goes wrong is a finding.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, type Connector, Failure } from "../../../../mod.ts";
import type { Address } from "../../../postgres/config/addresses.ts";
import { brokenOff, GREETED, HUNG_UP, troubleOf } from "../checks/way.ts";
import type { Account, Place, PoolMode, Seen, Server, Way } from "../facts.ts";
import { nameOfAddress } from "../words.ts";
import { accountOf } from "./account.ts";
import { encryptionOf } from "./encryption.ts";
import { greeterAt } from "./first-words.ts";
import { addressesOf, ofOneFamily } from "./host-addresses.ts";
import { lendingOf } from "./lending.ts";
import { ANSWER_MS, type AskOne, askOver, failureIn } from "./questions.ts";
import { spareConnections, survey } from "./survey.ts";

/** How long to wait for somebody to be there (`execution.timeout.connectionMs` of a holdfast), */
const CONNECT_MS = 5_000;
/** and for one who is there and wakes up or starts. */
const WAKE_MS = 15_000;
/** A load balancer hangs up when the server it chose is down; the next one may be up. */
const MAX_HANG_UPS = 4;
/** MySQL, SSH and mail servers greet whoever calls, at once. */
const GREETING_MS = 1_000;
const PAUSE_MS = 250;
const ROUND_TRIPS = 5;

/** Where to ask, and by what. */
export interface Target {
  readonly place: Place;
  readonly address: Address;
  readonly connector: Connector;
  /** Connects to one IP address of the host. */
  readonly connectAt: (ip: string) => Connector["connect"];
}

/** Never rejects. */
export async function look(target: Target): Promise<Seen> {
  const { place } = target;
  const begun = performance.now();
  const passed = (): number => performance.now() - begun;
  let connection: Connection;
  try {
    connection = await wake(target);
  } catch (error) {
    return { place, trouble: troubleOf(place, failureIn(error), passed()) };
  }
  const firstMs = passed();
  let first: readonly [Account, Way];
  try {
    first = await askFirst(target, connection, firstMs);
  } catch (error) {
    return { place, trouble: brokenOff(place, failureIn(error)) };
  } finally {
    await connection.close();
  }
  return await askAll(target, ...first);
}

/** Waits longer for one who says that it is starting, or took the line and is silent. */
async function wake({ place, connector }: Target): Promise<Connection> {
  const begun = performance.now();
  for (let tries = 1;; tries++) {
    try {
      return await connector.connect({ timeoutMs: CONNECT_MS });
    } catch (error) {
      const failure = failureIn(error);
      if (failure.code === "PROTOCOL") throw await strangerAt(place) ?? failure;
      const isLast = performance.now() - begun > WAKE_MS - CONNECT_MS;
      if (isLast) throw failure;
      if (HUNG_UP.has(failure.code ?? "") && tries < MAX_HANG_UPS) continue;
      if (!isWaking(failure)) throw failure;
      await sleep(PAUSE_MS);
    }
  }
}

/** PostgreSQL's word for "starting up", or a line that was taken and then silent. */
function isWaking({ code, judged }: Failure): boolean {
  return code === "57P03" || judged?.isThere === true;
}

/** Who it is that speaks another protocol, if it says so by itself. */
async function strangerAt({ host, port }: Place): Promise<Failure | undefined> {
  const name = await greeterAt(host, port, GREETING_MS);
  if (name === undefined) return undefined;
  const facts = { origin: "network", phase: "connecting", connection: "broken" } as const;
  return new Failure({ ...facts, code: GREETED, message: name });
}

async function askFirst(
  { place, address, connector }: Target,
  connection: Connection,
  firstMs: number,
): Promise<readonly [Account, Way]> {
  const ask = askOver(connection);
  const account = await accountOf(connection);
  const roundTripMs = await roundTripOf(ask);
  const isPooled = connection.processId === undefined;
  const encryption = place.isLocal ? undefined : await encryptionOf(address, ANSWER_MS);
  const way = { place, firstMs, nextMs: firstMs, roundTripMs, pooler: undefined, encryption };
  if (!isPooled && spareConnections(account) < 1) return [account, way];
  const begun = performance.now();
  const next = await connector.connect({ timeoutMs: ANSWER_MS }).catch(failureIn);
  const nextMs = performance.now() - begun;
  const pooler = isPooled ? await poolerOf(ask, next) : undefined;
  if (!(next instanceof Failure)) await next.close();
  return [account, { ...way, nextMs, pooler }];
}

/** Every server that the address leads to. */
async function askAll(target: Target, first: Account, way: Way): Promise<Seen> {
  const { place, connector } = target;
  const ips = await addressesOf(place.host);
  const several = ofOneFamily(ips).map(target.connectAt);
  const open = (index: number): Promise<Connection> => {
    const connect = several.length > 1 ? several[index % several.length] : undefined;
    const options = { timeoutMs: CONNECT_MS };
    return connect?.(options) ?? connector.connect(options);
  };
  const { accounts, tried, failures } = await survey(open, first, way.pooler);
  const isBalanced = accounts.length > 1;
  const owns = accounts.map(ownNameOf);
  const serverOf = (account: Account): Server => {
    const { ownAddress: own } = account.settings;
    const name = ownNameOf(account);
    // Containers, and servers with a pooler beside them, may all have the same address.
    const isTelling = name !== undefined && owns.indexOf(name) === owns.lastIndexOf(name);
    const behind = isTelling ? name : `server ${accounts.indexOf(account) + 1}`;
    return {
      ...way,
      ...account,
      behind: isBalanced ? behind : undefined,
      isForwarded: own !== null && (own.port !== place.port || !ips.includes(own.host)),
    };
  };
  const [one = serverOf(first), ...others] = accounts.map(serverOf)
    .toSorted((a, b) => (a.behind ?? "").localeCompare(b.behind ?? "", "en", { numeric: true }));
  const [failure] = failures;
  const failed = failure && { failed: { count: failures.length, tried, reason: failure.message } };
  return { place, servers: [one, ...others], ...failed };
}

function ownNameOf({ settings: { ownAddress: own } }: Account): string | undefined {
  return own === null ? undefined : nameOfAddress(own.host, own.port);
}

async function poolerOf(own: AskOne, next: Connection | Failure): Promise<PoolMode> {
  // It waits for the one session that the first connection keeps while it does nothing.
  if (next instanceof Failure) return next.judged?.isThere === true ? "session" : "unknown";
  try {
    return await lendingOf([own, askOver(next)], next);
  } catch {
    return "unknown";
  }
}

/** The shortest: the others had to wait for something else as well. */
async function roundTripOf(ask: AskOne): Promise<number> {
  let shortest = Infinity;
  for (let i = 0; i < ROUND_TRIPS; i++) {
    const begun = performance.now();
    await ask("select 1");
    shortest = Math.min(shortest, performance.now() - begun);
  }
  return shortest;
}
