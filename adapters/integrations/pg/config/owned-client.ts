/**
 * The holdfast client of a pool or a `pg` client that was given a configuration. A pool has its own. Clients outside a
 * pool share one if their configurations are equal, because Sequelize, Knex and pg-pool create many.
 *
 * @module
 */

import { wait } from "../../../../src/async/wait.ts";
import { OptionError, UsageError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Session } from "../../../../src/session.ts";
import type { SharedWrites } from "../../../../src/sessions/causal-session.ts";
import { connectWith, type Driver } from "../../../../src/entries/connect.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import { isWorkerd } from "../../../connectors/postgres/connection/workerd.ts";
import { recentEntry } from "../../../shared/query-builders/config-key.ts";
import { toMs } from "../../../shared/query-builders/session.ts";
import type { GroupOptions } from "../client-group.ts";
import {
  destinationKey,
  detached,
  type PoolConfig,
  resolve,
  resolveReplica,
  type Server,
  sharingKey,
} from "./resolve.ts";
import { NewClients, ServerLogin } from "./logins.ts";
import { guardTenant, type LostTenant } from "./lost-tenant.ts";

/** The holdfast client or session through which a pool or a `pg` client sends its queries. */
export interface Source {
  readonly db: Holdfast | Session;
  readonly options: GroupOptions;
  /** Closes `db`. Call it once, when the pool or client ends. Absent if the application closes `db` itself. */
  readonly close?: () => Promise<void>;
  /**
   * Checks the login before `connect()` uses `db`. `resets` resolves when the connections of ended clients have been
   * reset.
   */
  readonly reach?: ((resets?: Promise<unknown>) => Promise<void>) | undefined;
}

type Owned = Required<Omit<Source, "options">> & { readonly db: Holdfast };
type Shared = Owned & { users: number; readonly lostTenant: LostTenant };

/** The connect timeout where `pg` has none and there is no other server to try (our choice). */
const CONNECT_MS = 30_000;
/** How long `end()` waits for the WAL position of the last write, which other pools need to read that write (our choice). */
const POSITION_MS = 1_000;
/** The size limit of `shared` and of `writes` (our choice). An evicted entry stays valid for the clients that use it. */
const MAX_ENTRIES = isWorkerd ? 64 : 10_000;

/** `pg` has read the configuration, so a bundle needs none of the driver's parsers of URLs and options. */
const DRIVER: Driver = {
  dialect: "postgres",
  connectorOptions: {},
  ownOptions: ["replicas", "prepare", "redactErrors", "cached", "scalesToZero"],
  writtenPath(option, index) {
    if (index === undefined) return `holdfast.${option === "endpoints" ? "replicas" : option}`;
    return index === 0 ? option : `holdfast.replicas[${index - 1}].${option}`;
  },
  connectorOf: (connector) => connector as Connector,
};

const shared = new Map<string, Shared>();
/** The writes to each database, so that a read on a replica sees the writes of other pools and of ended clients. */
const writes = new Map<string, SharedWrites & { hasWarned: boolean }>();

/** Finds or creates the holdfast client of a configuration. Its last user closes it. */
export function sharedSource(server: Server): Source {
  const key = sharingKey(server);
  const entry = recentEntry(shared, key, () => createShared(detached(server), key), MAX_ENTRIES);
  entry.users++;
  return {
    db: entry.db,
    reach: entry.reach,
    options: { ...optionsOf(server), lostTenant: entry.lostTenant },
    async close() {
      if (--entry.users > 0) return;
      // In Workers only the request's connections close, and the next request need not read the catalog again.
      if (!isWorkerd && shared.get(key) === entry) shared.delete(key);
      await entry.close();
    },
  };
}

function createShared(server: Server, key: string): Shared {
  const owned = create(() => server, () => entry.users);
  const entry: Shared = { ...owned, users: 0, lostTenant: guardTenant(owned.db, key) };
  return entry;
}

function create(current: () => Server, countClients?: () => number): Owned {
  const { config, resolved: { host, port, database } } = current();
  const given = config.holdfast ?? {};
  const { replicas = [], prepare: _p, redactErrors: _r, cached: _c, scalesToZero: _s, ...options } =
    given;
  if (typeof given !== "object" || Array.isArray(given) || !Array.isArray(replicas)) {
    const allowed = "{ replicas: [url], …options }";
    throw new OptionError([{ path: "holdfast", value: "a value of another type", allowed }]);
  }
  const logins = [current, ...replicas.map((_, index) => () => resolveReplica(current(), index))]
    .map((server) => new ServerLogin(server));
  const connectors = logins.map(({ connector }) => connector);
  const connectionMs = toMs(config.connectionTimeoutMillis) ||
    (replicas.length > 0 ? 0 : CONNECT_MS);
  const db = connectWith(DRIVER, replicas.length > 0 ? connectors : connectors[0], {
    ...options,
    pool: { ...lifetimesOf(config), ...options.pool },
    execution: {
      ...options.execution,
      timeout: { ...(connectionMs > 0 && { connectionMs }), ...options.execution?.timeout },
    },
  });
  const written = recentEntry(
    writes,
    `${host}:${port}/${database}`,
    () => ({ count: 0, hasWarned: false }),
    MAX_ENTRIES,
  );
  const { bookmarks, client } = db["~sessionOfTools"]["~parts"];
  if (bookmarks !== undefined) bookmarks.own.shared = written;
  client.hasWarnedOfPooler = written.hasWarned;
  return {
    db,
    // In Workers a login belongs to one request, and is sent together with its first statement.
    reach: isWorkerd ? undefined : new NewClients(client, logins, countClients).admit,
    async close() {
      written.hasWarned ||= client.hasWarnedOfPooler === true;
      const { underway, next = underway } = client.scope.pending.positionQueries;
      if (next !== undefined) await wait(client, undefined, POSITION_MS, next);
      await Promise.all([close(db), ...logins.map((login) => login.close())]);
    },
  };
}

/** The connections outlive the pool's clients, so the pool's limits have to apply to them as well. */
function lifetimesOf({ idleTimeoutMillis, maxLifetimeSeconds }: PoolConfig): object {
  return {
    ...(idleTimeoutMillis !== undefined && { idleTimeoutMs: toMs(idleTimeoutMillis) }),
    ...(maxLifetimeSeconds && { maxLifetimeMs: toMs(maxLifetimeSeconds * 1000) }),
  };
}

function optionsOf({ config, resolved }: Server): GroupOptions {
  const { prepare = false, redactErrors = false, execution } = config.holdfast ?? {};
  return {
    prepare,
    redactErrors,
    query_timeout: toMs(resolved.connectionParameters.query_timeout || config.query_timeout) ||
      execution?.timeout?.queryMs,
    connectionTimeoutMillis: toMs(config.connectionTimeoutMillis),
    allowExitOnIdle: (config as PoolConfig).allowExitOnIdle || undefined,
  };
}

/** Inside a session `db.close()` would leave the client open. */
function close(db: Holdfast): Promise<void> {
  const current = db["~scoped"]();
  return current.get() === undefined ? db.close() : current.run(undefined, () => db.close());
}

const DIFFERS =
  "A client of this pool has another address or other settings than pool.holdfast, whose sessions would not " +
  "apply to it. Give them in the pool's configuration, and create a new pool when they change";

/**
 * The server of a pool's first use, with the latest credentials for it. `pg` reads `pool.options` again for each client,
 * and a subclass in the option `Client` may change what it is given. Programs use both to rotate credentials.
 */
export class PoolServer {
  readonly #options: PoolConfig;
  #key: string | undefined;
  #latest: Server | undefined;
  #isExposed = false;
  #hasOthers = false;

  constructor(options: PoolConfig) {
    this.#options = options;
    try {
      if (options.connectionString) this.#report(resolve(options));
    } catch {
      // As with `pg`, an invalid connection string throws at the pool's first use, not in its constructor.
    }
  }

  readonly #current = (): Server => {
    if (this.#latest === undefined) {
      this.#latest = resolve(this.#options);
      this.#report(this.#latest);
      this.#key = destinationKey(this.#latest);
    } else if (this.#options.Client === undefined) this.#follow(resolve(this.#options));
    return this.#latest;
  };

  /** Creates the pool's own holdfast client. */
  createSource(): Source {
    return { ...create(this.#current), options: optionsOf(this.#current()) };
  }

  /** Whether a client may use the pool's connections. If so, later logins have its credentials. */
  admits(server: Server): boolean {
    if (this.#latest === undefined) this.#current();
    if (this.#follow(server)) return true;
    if (this.#isExposed) throw new UsageError(DIFFERS);
    this.#hasOthers = true;
    return false;
  }

  /**
   * Called when the application reads `pool.holdfast`. From then on every client must use that holdfast client, or the
   * role and settings of its sessions would not apply.
   */
  expose(): void {
    if (this.#hasOthers) throw new UsageError(DIFFERS);
    this.#isExposed = true;
  }

  #follow(server: Server): boolean {
    if (destinationKey(server) !== this.#key) return false;
    this.#latest = server;
    return true;
  }

  /** Completes `pool.options` for OpenTelemetry and Sentry. A connection string overrides these fields. */
  #report({ resolved: { host, port, database, user } }: Server): void {
    Object.assign(this.#options, { host, port, database, user });
  }
}
