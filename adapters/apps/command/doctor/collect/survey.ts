/**
 * Discovers the servers behind one address. A load balancer does not list its servers, so this module opens several
 * connections and queries the server's identity on each.
 *
 * @module
 */

import type { Connection, Failure } from "../../../../../mod.ts";
import { SERVER } from "../../../../shared/postgres/admin/server-processes.ts";
import { isFull } from "../checks/reachability.ts";
import type { PoolMode, ServerFacts } from "../facts.ts";
import { queryServerFacts } from "./server-facts.ts";
import { awaitOrDestroy, scalarQueryOn, toFailure } from "./queries.ts";

/**
 * How many connections the first and the second round open. The second round runs only if several servers were found in
 * the first. Eight is enough: if a load balancer picks one of two servers at random, the chance that all eight
 * connections reach the already known server is 1 in 256.
 */
const ROUNDS = [8, 16];
/**
 * The longest time that a connection is kept open while waiting for the rest of its batch. The connections must be open
 * at the same time: otherwise a least-connections balancer would always choose the same server, and a pooler would
 * always reuse the same server connection. The wait is short because the application may need the connection slots.
 */
const HOLD_MS = 500;

const WHICH_SERVER = `select ${SERVER}, random() as uncached`;

/** Opens the `index`th connection of a survey. */
export type OpenSurveyConnection = (index: number) => Promise<Connection>;

export interface Survey {
  /** The facts of each distinct server. */
  readonly servers: readonly [ServerFacts, ...ServerFacts[]];
  /** How many connections were tried. */
  readonly tried: number;
  /** The failures of the connections that reached no working server. */
  readonly failures: readonly Failure[];
}

/**
 * Opens connections in rounds, and inspects each distinct server that they reach. Never rejects.
 *
 * @param first the facts from the first connection, which is already closed
 */
export async function survey(
  open: OpenSurveyConnection,
  first: ServerFacts,
  pooler: PoolMode | undefined,
): Promise<Survey> {
  // Concurrency is not limited behind a pooler, which enforces its own limit of server connections.
  const concurrency = pooler === undefined ? spareConnections(first) : Infinity;
  if (concurrency < 1 || !isSinglePrimary(first) || pooler === "statement") {
    return { servers: [first], tried: 0, failures: [] };
  }
  const sampler = new ServerSampler(open, pooler !== undefined);
  // Behind a pooler, `first` is not reused: its queries may have reached different servers.
  if (pooler === undefined) sampler.servers.set(first.role.server, first);
  for (const size of ROUNDS) {
    for (let left = size; left > 0; left -= concurrency) {
      await sampler.sampleBatch(Math.min(left, concurrency));
    }
    if (sampler.servers.size < 2) break;
  }
  const [firstServer = first, ...others] = [...sampler.servers.values()].filter((facts) =>
    facts !== undefined
  );
  return { servers: [firstServer, ...others], tried: sampler.tried, failures: sampler.failures };
}

/**
 * Whether the server belongs to a single-primary database. Distributed databases (CockroachDB, YugabyteDB) are not
 * surveyed: every node reports itself as a primary, which would look like a split brain.
 */
function isSinglePrimary({ settings, role }: ServerFacts): boolean {
  return role.server !== undefined && settings.versionNumber > 0 &&
    !settings.version.includes("-YB-");
}

/**
 * How many connections `doctor` may open: half of the free slots, which leaves the rest to the application. The `+ 1`
 * adds back the slot that `doctor` itself occupied when it measured the usage.
 */
export function spareConnections({ vitals, settings }: ServerFacts): number {
  const left = (limit: number, used: number): number => limit < 0 ? Infinity : limit - used;
  const free = Math.min(
    left(vitals.connectionsMax ?? -1, vitals.connectionsUsed ?? 0),
    left(settings.roleLimit, settings.roleConnections),
    left(settings.databaseLimit, settings.databaseConnections),
  );
  return Math.floor((free + 1) / 2);
}

class ServerSampler {
  /** The facts by server identity; `undefined` while a connection is still inspecting that server. */
  readonly servers = new Map<unknown, ServerFacts | undefined>();
  readonly failures: Failure[] = [];
  tried = 0;
  readonly #open: OpenSurveyConnection;
  readonly #isPooled: boolean;

  constructor(open: OpenSurveyConnection, isPooled: boolean) {
    this.#open = open;
    this.#isPooled = isPooled;
  }

  async sampleBatch(size: number): Promise<void> {
    const barrier = new Barrier(size);
    await Promise.all(Array.from({ length: size }, () => this.#sample(barrier)));
    barrier.end();
  }

  async #sample(barrier: Barrier): Promise<void> {
    let connection: Connection | undefined;
    try {
      connection = await this.#open(this.tried++);
      await this.#identifyAndHold(connection, barrier);
    } catch (error) {
      const failure = toFailure(error);
      if (this.#meansNoServer(failure)) this.failures.push(failure);
    } finally {
      await connection?.close();
    }
  }

  async #identifyAndHold(connection: Connection, barrier: Barrier): Promise<void> {
    const query = scalarQueryOn(connection);
    if (this.#isPooled) {
      // A transaction keeps all queries on one server behind the pooler, but any query that the server rejects would
      // abort the transaction. So run `inspect` and `measure` once before `begin`: the connection remembers which of
      // their queries were rejected, and skips those when `queryServerFacts` calls both methods again.
      await awaitOrDestroy(connection, connection.inspect());
      await awaitOrDestroy(connection, connection.measure?.() ?? Promise.resolve({}));
      await query("begin");
    }
    try {
      const server = await query(WHICH_SERVER);
      barrier.arrive();
      if (!this.servers.has(server)) await this.#inspect(server, connection);
      await barrier.opened;
    } finally {
      // Roll back first: a pooler closes the server connection if its client disconnects inside a transaction.
      if (this.#isPooled && connection.usable) await query("rollback");
    }
  }

  async #inspect(server: unknown, connection: Connection): Promise<void> {
    this.servers.set(server, undefined);
    try {
      this.servers.set(server, await queryServerFacts(connection));
    } catch (error) {
      // Lets the next connection that reaches this server retry the inspection.
      this.servers.delete(server);
      throw error;
    }
  }

  /**
   * Whether a failure shows that a server behind the address is down. A connection limit error does not, nor does any
   * failure behind a pooler: the survey's own connections may have filled the server or the pooler.
   */
  #meansNoServer(failure: Failure): boolean {
    return !this.#isPooled && !isFull(failure);
  }
}

/** A barrier that opens when all connections have arrived, or {@link HOLD_MS} after the first arrival. */
class Barrier {
  readonly opened: Promise<void>;
  #resolve: () => void = () => {};
  #missing: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(size: number) {
    this.#missing = size;
    this.opened = new Promise((resolve) => this.#resolve = resolve);
  }

  arrive(): void {
    this.#timer ??= setTimeout(this.#resolve, HOLD_MS);
    if (--this.#missing === 0) this.end();
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#resolve();
  }
}
