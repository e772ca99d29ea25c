/**
 * Everything that an application can open and end, in each way that it can end. A case passes to `watch` its handles and
 * the objects that it gave to holdfast. None of them may be reachable afterwards.
 */

import { Kysely, sql as kyselySql } from "kysely";
import { copyFrom } from "../../../adapters/integrations/copy/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Client, Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { type Holdfast, lazySql, sessionPerRequest, type Store } from "../../../mod.ts";
import { COMPAT } from "./compat-lifetimes.ts";

export interface Urls {
  readonly primary: string;
  readonly replica: string;
  /** Nothing listens there. */
  readonly refusing: string;
  /** The SQL API of a stand-in for Neon, in front of the primary. */
  readonly neon: { readonly url: string; readonly sqlUrl: string };
}

/** What outlives all cases, as at the top of an application's module. */
interface Application {
  readonly urls: Urls;
  readonly store: Store;
  readonly db: Holdfast;
  readonly pool: Pool;
  readonly shutdown: AbortController;
}

export function createApplication(urls: Urls): Application {
  const store = memoryStore();
  const db = connect([urls.primary, urls.replica], { readPreference: "secondaryPreferred", store });
  return { urls, store, db, pool: new Pool(db), shutdown: new AbortController() };
}

export type Watch = <T extends object>(thing: T) => T;
export type Case = (application: Application, watch: Watch) => Promise<unknown>;

export const SLOW = "select pg_sleep(60), $1::jsonb";
const FAST = "select $1::jsonb";
const FAILING = "select 1 / 0, $1::jsonb";
const ROWS = "select n, $1::jsonb from generate_series(1, 5000) n";
const TENANT = { settings: { "app.tenant": "ann" } };

async function fails(work: PromiseLike<unknown>): Promise<void> {
  await work.then(() => Promise.reject(new Error("The call has succeeded")), () => {});
}

/** A signal that fires soon. A call has to be freed whether or not it was sent by then. */
function abortsSoon(watch: Watch): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 20);
  return watch(controller.signal);
}

/** Watches a client with its internal state, and gives it a listener that refers to it. */
function watchClient(db: Holdfast, watch: Watch): Holdfast {
  watch(db["~current"]()["~parts"].client);
  db.on("*", watch(() => db));
  return watch(db);
}

async function readAll(rows: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of rows);
}

/** Runs a request whose handler makes one call, and reads the response. */
async function serve(db: Holdfast, watch: Watch, text: string, signal: AbortSignal) {
  const fetch = async (request: Request) => {
    const { rows } = await db.execute(text, [watch({})], { signal: request.signal });
    return watch(Response.json(rows));
  };
  const handler = sessionPerRequest(db, fetch, { bookmark: "cookie", ...TENANT });
  await (await handler(watch(new Request("https://shop.test/", { signal })))).text();
}

const CLIENTS: Record<string, Case> = {
  "client, closed": async ({ urls, store }, watch) => {
    const db = watchClient(connect([urls.primary, urls.replica], { store }), watch);
    await db.withSession(() => db.execute(FAST, [watch({})]), TENANT);
    await db.withSession(() => lazySql(db)`select 1`);
    await db.listen("news", watch(() => db));
    await db.close();
  },
  "client, closed unused": ({ urls }, watch) => watchClient(connect(urls.primary), watch).close(),
  "client, used after it was closed": async ({ urls }, watch) => {
    const db = watchClient(connect(urls.primary), watch);
    await db.close();
    // In Workers a client stays open for other requests.
    await db.withSession(() => db.query("select 1"), TENANT).catch(() => {});
  },
  "client, failed": async ({ urls }, watch) => {
    const db = watchClient(connect(urls.refusing, { warnings: false }), watch);
    await fails(db.query(FAST, [watch({})]));
    await db.close();
  },
  "client, aborted": async ({ urls }, watch) => {
    const db = watchClient(connect(urls.primary), watch);
    await db.query("select 1");
    const call = fails(db.query(SLOW, [watch({})], { signal: abortsSoon(watch) }));
    await db.end({ timeout: 0 });
    await call;
  },
  "client of pg, ended": async ({ urls }, watch) => {
    const client = watch(new Client(urls.primary));
    await client.connect();
    await client.query(FAST, [watch({})]);
    await client.end();
  },
  "client of pg, failed": async ({ urls }, watch) => {
    const client = watch(new Client(urls.refusing));
    await fails(client.connect().then(() => client.query(FAST, [watch({})])));
    await client.end();
  },
  "client of pg, aborted": async ({ urls }, watch) => {
    const client = watch(new Client(urls.primary));
    await client.connect();
    await client.query("begin");
    await Promise.all([fails(client.query(SLOW, [watch({})])), client.end()]);
  },
  "pool, ended": async ({ urls }, watch) => {
    const pool = watch(new Pool({ connectionString: urls.primary }));
    await watchClient(pool.holdfast, watch).withSession(
      () => pool.query(FAST, [watch({})]),
      TENANT,
    );
    await pool.end();
  },
  "pool over a client, ended": async ({ db }, watch) => {
    const pool = watch(new Pool(db));
    await pool.query(FAST, [watch({})]);
    await pool.end();
  },
  "pool, failed": async ({ urls }, watch) => {
    const pool = watch(new Pool({ connectionString: urls.refusing }));
    await fails(pool.query(FAST, [watch({})]));
    await pool.end();
  },
  "pool, aborted": async ({ db }, watch) => {
    const pool = watch(new Pool(db)), client = watch(await pool.connect());
    await client.query("begin");
    const call = fails(client.query(SLOW, [watch({})]));
    client.release(true);
    await Promise.all([call, pool.end()]);
  },
  "endpoint, removed": async ({ db, urls }, watch) => {
    await withEndpoint(db, urls.replica, watch, (options) => db.query("select 1", [], options));
  },
  "endpoint, failed": async ({ db, urls }, watch) => {
    await withEndpoint(db, urls.refusing, watch, (options) => {
      return fails(db.query("select 1", [], { ...options, timeoutMs: 100 }));
    });
  },
  "endpoint, aborted": async ({ db, urls }, watch) => {
    await withEndpoint(db, urls.replica, watch, (options) => {
      return fails(db.query(SLOW, [watch({})], { ...options, signal: abortsSoon(watch) }));
    });
  },
};

let endpoints = 0;

/** Adds a replica, lets `use` read from it alone, and removes it. */
async function withEndpoint(
  db: Holdfast,
  url: string,
  watch: Watch,
  use: (options: object) => Promise<unknown>,
): Promise<void> {
  const id = `added${++endpoints}`, tags = { id };
  db.addEndpoint({ id, role: "replica", connector: watch(postgres(url)), tags });
  watch(db["~current"]()["~parts"].client.endpoints.get(id) as object);
  await use({ readPreference: { mode: "secondary", tags } });
  await db.removeEndpoint(id);
}

/** Each is played with a statement that succeeds, one that fails, and one that is aborted. */
const USES: Record<
  string,
  (application: Application, watch: Watch, text: string, signal: AbortSignal) => Promise<unknown>
> = {
  "session": ({ db }, watch, text, signal) =>
    watch(db.session({ ...TENANT, signal })).execute(text, [watch({})]),
  "current session": ({ db }, watch, text, signal) =>
    db.withSession((session) => watch(session) && db.query(text, [watch({})]), {
      ...TENANT,
      signal,
    }),
  "transaction": ({ db }, watch, text, signal) =>
    db.transaction((tx) => watch(tx).savepoint((inner) => watch(inner).query(text, [watch({})])), {
      signal,
    }),
  "batch": ({ db }, watch, text, signal) =>
    db.batch(watch([{ text, params: [watch({})] }]), { signal }),
  "transaction of Kysely": ({ db }, watch, text, signal) =>
    db.withSession(
      () =>
        watch(new Kysely({ dialect: watch(new HoldfastDialect(db)) })).transaction().execute((tx) =>
          kyselySql.raw(text.replace("$1", "null")).execute(watch(tx))
        ),
      { signal },
    ),
  "statement of a pool": ({ db, pool }, watch, text, signal) =>
    db.withSession(() => pool.query(text, [watch({})]), { signal }),
  "stream": ({ db }, watch, text, signal) =>
    readAll(watch(db.stream(text, [watch({})], { signal }))),
  "reservation": async ({ db }, watch, text, signal) => {
    const connection = watch(await db.reserve({ signal }));
    try {
      await connection.query("select pg_advisory_lock_shared(1)");
      await connection.query(text, [watch({})], { signal });
    } finally {
      await connection.release();
    }
  },
  "request": ({ db }, watch, text, signal) => serve(db, watch, text, signal),
};

const OTHERS: Record<string, Case> = {
  "stream, left early": async ({ db }, watch) => {
    for await (const _ of watch(db.stream(ROWS, [watch({})]))) break;
  },
  "COPY, failed": ({ db, shutdown: { signal } }, watch) =>
    fails(copyFrom(db, "copy numbers from stdin", watch(["1\n", "two\n"]), { signal })),
  "subscription, ended": async ({ db, shutdown: { signal } }, watch) => {
    await watch(await db.listen("news", watch(() => {}), { signal })).unlisten();
  },
  "subscription, failed": async ({ urls }, watch) => {
    await using db = connect(urls.refusing, { warnings: false });
    await fails(db.listen("news", watch(() => {})));
  },
  "subscription, aborted": async ({ db }, watch) => {
    const controller = new AbortController();
    watch(await db.listen("news", watch(() => {}), { signal: watch(controller.signal) }));
    controller.abort();
  },
  "listener, removed": ({ db }, watch) => Promise.resolve(db.on("*", watch(() => {}))()),
};

export const CASES: Record<string, Case> = { ...CLIENTS, ...OTHERS, ...COMPAT };
for (const [name, use] of Object.entries(USES)) {
  CASES[`${name}, ended`] = (application, watch) =>
    use(application, watch, FAST, application.shutdown.signal);
  CASES[`${name}, failed`] = (application, watch) =>
    fails(use(application, watch, FAILING, application.shutdown.signal));
  CASES[`${name}, aborted`] = (application, watch) =>
    fails(use(application, watch, SLOW, abortsSoon(watch)));
}
