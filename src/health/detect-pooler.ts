/**
 * Detects a pooler in transaction mode, which lends a server session for one transaction at a time:
 * what a statement leaves on the session is another client's a moment later. A pooler does not
 * report its mode; its sessions show it.
 *
 * A lent session shows in its process id: it changes, or serves two connections. The reverse does
 * not follow from a few samples while other clients are faster. So a second connection takes an
 * advisory lock and closes: a pooler in session mode clears the session then, one in transaction
 * mode has not even noticed.
 *
 * RDS Proxy lends sessions too, but keeps one for a client that leaves state on it (pinning). So both
 * connections first do what pins them, and such a pooler counts as one that keeps its sessions.
 *
 * The test proves nothing if no second session is free or `server_reset_query` is empty. Session state is then
 * refused.
 *
 * @module
 */

import type { RawRow } from "../model/result.ts";
import type { Connection, Connector } from "../ports/connector.ts";
import { openConnection } from "../pool/open-connection.ts";
import { type Bound, boundOf, wait, withTimeout } from "../async/wait.ts";
import type { HealthEndpoint, HealthScope } from "./state.ts";
import { RAW, sendText } from "../pool/send.ts";

/** `unknown`: neither could be proven. */
export type Lending = "lent" | "kept" | "unknown";

/**
 * How often to try: another client may have cleared the session at that very moment (our choice).
 */
const ROUNDS = 2;
/** The time between two checks whether the pooler has cleared the session (our choice). */
const PAUSE_MS = 5;
/**
 * The lock's two keys (our choice). The lock is shared, so it blocks no one if a pooler keeps it.
 */
const KEYS = [1_751_543_910, 1_819_239_283] as const;
/** With a volatile function, so that a proxy that balances reads sends it to the server that has the locks. */
const PID = "select case when random() >= 0 then pg_catalog.pg_backend_pid() end as pid";
/**
 * As `PID`, and pins the session: it takes another lock and releases it at once, so that any other pooler's session stays
 * as it was. RDS Proxy goes by the function's name, which is written as in its documentation.
 */
const PIN = `${PID}, case when pg_try_advisory_lock(${KEYS[0]}, 0) ` +
  `then pg_advisory_unlock(${KEYS[0]}, 0) end as held`;
const LOCK = `select pg_catalog.pg_try_advisory_lock_shared(${KEYS.join(", ")}) as held`;
const UNLOCK = `pg_catalog.pg_advisory_unlock_shared(${KEYS.join(", ")})`;

/** The columns of an answer, as raw texts: the application's `transform` and `types` do not change those. */
interface Seen {
  readonly pid: string | null | undefined;
  readonly held: string | null | undefined;
}

/** Runs one statement on one connection. */
type Ask = (text: string) => Promise<Seen>;

/** The answer if it is known without a test; `undefined`: it takes one. */
export function knownLending(
  { connector, member, poolerTest }: HealthEndpoint,
  connection: Connection,
): Lending | undefined {
  if (member.endpoint.pooler === "session" || !needsTest(connector, connection)) return "kept";
  // A connector that was made anew is tested again.
  return poolerTest?.connector === connector ? poolerTest.found : undefined;
}

/** Tests the endpoint, over a connection on which no transaction is open. */
export async function lendingOf(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  connection: Connection,
): Promise<Lending> {
  const known = knownLending(endpoint, connection);
  if (known !== undefined) return known;
  const { connector } = endpoint;
  const { settings } = scope.client;
  const bound: Bound = boundOf(scope, settings.probe.timeoutMs);
  let found: Lending = "kept";
  try {
    // The test needs a login within a probe's timeout, which is little for a WebSocket to a compute that has just woken up.
    const patient = { ...bound, limitMs: settings.pool.connectTimeoutMs };
    const isOwn = connection.hasOwnSession
      ? await inTime(connection, connection.hasOwnSession(), patient)
      : undefined;
    if (isOwn === false) found = "lent";
    const own = askOver(connection, bound);
    for (let round = 0; !isOwn && round < ROUNDS && found === "kept"; round++) {
      found = await testOnce(scope, connector, own, bound);
    }
  } catch {
    // A broken connection fails the statement that it was wanted for.
    return connection.usable ? "unknown" : "kept";
  }
  if (found !== "unknown") endpoint.poolerTest = { connector, found };
  return found;
}

/**
 * Whether a test is needed: a connection that reports its server process at login has a session of
 * its own.
 */
function needsTest(connector: Connector, connection: Connection): boolean {
  if (connector.dialect !== "postgres" || connection.processId !== undefined) return false;
  return connector.transport === "http" || "processId" in connection;
}

async function testOnce(
  scope: HealthScope,
  connector: Connector,
  own: Ask,
  bound: Bound,
): Promise<Lending> {
  const { pid: ownPid } = await own(PIN);
  const guest = await openConnection(connector, bound);
  try {
    const other = askOver(guest, bound);
    await other("begin");
    const { pid } = await other(PIN);
    // This check comes before the lock, so that a lock is rarely left behind.
    const isLent = pid === ownPid || (await own(PID)).pid !== ownPid;
    if (!isLent) await other(LOCK);
    // A pooler closes a session that is left in a transaction, and other clients' locks would end with it.
    await other("commit");
    if (isLent) return "lent";
    const after = await other(`${PID}, ${isHeldBy(pid)} as held`);
    // If a pooler lends it the session with the lock, that is the only chance to release it.
    const look = `${PID}, case when pg_catalog.pg_backend_pid() = ${Number(pid)} ` +
      `then ${UNLOCK} else ${isHeldBy(pid)} end as held`;
    const before = await own(look);
    if (after.pid !== pid || after.held !== "t" || before.pid !== ownPid) return "lent";
    // The locks of another server are not visible here.
    if (before.held !== "t") return "unknown";
    await guest.close();
    const endsAt = bound.clock.now() + bound.limitMs;
    while (bound.clock.now() < endsAt) {
      const seen = await own(look);
      if (seen.pid !== ownPid) return "lent";
      if (seen.held === "f") return "kept";
      if (await wait(scope, undefined, PAUSE_MS) !== "late") break;
    }
    return "unknown";
  } finally {
    guest.destroy();
  }
}

/** The condition that the process with that id holds the lock. */
function isHeldBy(pid: unknown): string {
  const [classId, objectId] = KEYS;
  return "exists (select 1 from pg_catalog.pg_locks where locktype = 'advisory' " +
    `and pid = ${Number(pid)} and classid = ${classId} and objid = ${objectId} and objsubid = 2)`;
}

function askOver(connection: Connection, bound: Bound): Ask {
  return async (text) => {
    const answer = sendText<RawRow>(connection, text, RAW);
    const { rows: [row = []] } = await inTime(connection, answer, bound);
    return { pid: row[0], held: row[1] };
  };
}

function inTime<T>(connection: Connection, answer: Promise<T>, bound: Bound): Promise<T> {
  return withTimeout(answer, bound, () => {
    // A test that still runs would delay the next statement.
    connection.destroy();
    return new Error("The pooler test timed out");
  });
}
