/**
 * The holdfast client of a pool or a `pg` client that was given a configuration. A pool has its own. Clients outside a
 * pool share one if their configurations are equal, because Sequelize, Knex and pg-pool create many.
 *
 * @module
 */

import { wait } from "../../../../src/async/wait.ts";
import { OptionError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { SharedWrites } from "../../../../src/sessions/causal-session.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { recentEntry } from "../../../shared/query-builders/config-key.ts";
import type { Server } from "./config.ts";
import { detached, resolveReplica, sharingKey } from "./resolve.ts";
import { NewClients, ServerLogin } from "./logins.ts";
import { guardTenant, type LostTenant } from "./lost-tenant.ts";
import { closeClient, connectFor, optionsOf, type Source } from "./source.ts";

type Owned = Required<Omit<Source, "options">> & { readonly db: Holdfast };
type Shared = Owned & { users: number; readonly lostTenant: LostTenant };

/** How long `end()` waits for the WAL position of the last write, which other pools need to read that write (our choice). */
const POSITION_MS = 1_000;
/** The size limit of `shared` and of `writes` (our choice). An evicted entry stays valid for the clients that use it. */
const MAX_ENTRIES = isWorkerd ? 64 : 10_000;

const shared = new Map<string, Shared>();
/** The writes to each database, so that a read on a replica sees the writes of other pools and of ended clients. */
const writes = new Map<string, SharedWrites>();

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

/** Creates a pool's own holdfast client. */
export function poolSource(current: () => Server): Source {
  return { ...create(current), options: optionsOf(current()) };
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
  const db = connectFor(config, connectors, options);
  const written = recentEntry(
    writes,
    `${host}:${port}/${database}`,
    () => ({ count: 0 }),
    MAX_ENTRIES,
  );
  const { bookmarks, client } = db["~sessionOfTools"]["~parts"];
  if (bookmarks !== undefined) bookmarks.own.shared = written;
  return {
    db,
    // In Workers a login belongs to one request, and is sent together with its first statement.
    reach: isWorkerd ? undefined : new NewClients(client, logins, countClients).admit,
    async close() {
      const { underway, next = underway } = client.scope.pending.positionQueries;
      if (next !== undefined) await wait(client, undefined, POSITION_MS, next);
      await Promise.all([closeClient(db), ...logins.map((login) => login.close())]);
    },
  };
}
