/** The files of a Next.js application with `cacheComponents`: pages that query under `<Suspense>`. */

const CLIENTS = `import { Redis as Upstash } from "@upstash/redis";
import { attachDatabasePool } from "@vercel/functions";
import { sql } from "drizzle-orm";
import { createHoldfast, sessionPerRequest } from "holdfast";
import { copyTo } from "holdfast/copy";
import { drizzle } from "holdfast/drizzle";
import { HoldfastDialect } from "holdfast/kysely";
import { toLog } from "holdfast/log";
import { memoryStore } from "holdfast/memory";
import * as neon from "holdfast/neon";
import { toOpenTelemetry } from "holdfast/opentelemetry";
import { Pool } from "holdfast/pg";
import * as planetscale from "holdfast/planetscale";
import { connect } from "holdfast/postgres";
import { postgresJs } from "holdfast/postgres-js";
import { redisStore, viaUpstash } from "holdfast/redis";
import { remote } from "holdfast/remote";
import { Kysely } from "kysely";

if (!globalThis.hasStandIns) throw new Error("This process would reach the real hosts");
const { PRIMARY_URL, REPLICA_URL, NEON_URL, PLANETSCALE_URL, UPSTASH_TOKEN } = process.env;
globalThis[Symbol.for("@vercel/request-context")] = { get: () => ({ waitUntil() {} }) };

const READ = "select body from notes";
const replicas = { readPreference: "secondaryPreferred" };
const read = async (db) => (await db.query(READ)).rows;
const transact = (db) => db.transaction(read);
const batch = async (db) => (await db.batch([READ]))[0].rows;
const stream = (db) => Array.fromAsync(db.stream(READ));
const tenant = (db) => db.withSession(read, { settings: { "app.tenant": "a" } });
const write = async (db) => (await db.query("update notes set body = body returning body")).rows;
const postgres = (options) => connect(PRIMARY_URL, options);
// postgres() itself draws random numbers, so no page can call it.
const overPostgresJs = postgresJs(PRIMARY_URL);
const upstash = () => viaUpstash(new Upstash({ url: "https://shop.upstash.io", token: UPSTASH_TOKEN }));`;

/** By name: a new client, and the calls that a page makes on it at once. Each call returns the notes. */
const SCENARIOS: Readonly<Record<string, readonly [client: string, calls: string]>> = {
  "postgres": [
    "postgres()",
    `read, transact, batch, stream, tenant, (db) => db.reserve(read),
    (db) => sessionPerRequest(db, () => read(db))(),
    async (db) => [{ body: (await new Response(copyTo(db, "copy notes to stdout")).text()).trim() }]`,
  ],
  "replicas": [
    "connect([PRIMARY_URL, REPLICA_URL, REPLICA_URL + '?application_name=b'], replicas)",
    "read, transact",
  ],
  "exactly-once": ["postgres({ tokens: { exactlyOnce: true } })", "write"],
  "vercel": ["((db) => (attachDatabasePool(db), db))(postgres())", "read"],
  "telemetry": [
    `postgres({ observer: toLog({ level: "debug", write() {} }), tracer: toOpenTelemetry() })`,
    "read, transact",
  ],
  "memory-store": ["connect([PRIMARY_URL, REPLICA_URL], { store: memoryStore() })", "read"],
  "upstash": [
    `connect([PRIMARY_URL, REPLICA_URL], {
      store: redisStore({ client: upstash(), key: "shop" }),
      sharing: { timeoutMs: 20_000 },
    })`,
    "read",
  ],
  "pg": [
    "new Pool({ connectionString: PRIMARY_URL })",
    `read, async (pool) => (await pool.query("select note() as body")).rows,
    (pool) => pool.connect().then((client) => read(client).finally(client.release))`,
  ],
  "drizzle": [
    "drizzle(postgres())",
    "async (orm) => await orm.select({ body: sql`body` }).from(sql`notes`)",
  ],
  "kysely": [
    "new Kysely({ dialect: new HoldfastDialect(postgres()) })",
    `(orm) => orm.selectFrom("notes").select("body").execute()`,
  ],
  "postgres-js": ["connect(overPostgresJs)", "read, transact, tenant"],
  "neon": ["neon.connect(NEON_URL)", "read, batch, tenant"],
  "neon-replicas": [
    "neon.connect([NEON_URL, NEON_URL.replace('ep-main', 'ep-other')], replicas)",
    "read, write",
  ],
  "neon-many": ["neon.connect(NEON_URL)", "...Array(30).fill(read)"],
  "neon-small": ["neon.connect(NEON_URL, { pool: { max: 3 } })", "read, write, batch, transact"],
  "planetscale-many": ["planetscale.connect(PLANETSCALE_URL)", "...Array(30).fill(read)"],
  "neon-websocket": ["neon.connect(NEON_URL)", "transact, stream"],
  "planetscale": ["planetscale.connect(PLANETSCALE_URL)", "read, transact"],
  "remote": [
    `createHoldfast({ endpoints: [
      { id: "home", role: "primary", connector: remote({ url: "https://db.example.com", token: "hf_writer" }) },
    ] })`,
    "read, batch",
  ],
};

export const SCENARIO_NAMES: readonly string[] = Object.keys(SCENARIOS);

/**
 * Next.js renders a page twice, and checks the second time. The cached function has then made one client warm, and the
 * other is new.
 */
function pageOf(name: string): string {
  return `import { Suspense } from "react";
import { scenarios } from "../../clients";

const { open, calls } = scenarios["${name}"];
const warm = open();
const notesOf = async (db) => [...new Set((await Promise.all(calls.map((call) => call(db)))).map(([row]) => row.body))];

async function Cached() {
  "use cache";
  return <p>{"cached " + await notesOf(warm)}</p>;
}
const Warm = async () => <p>{"warm " + await notesOf(warm)}</p>;
const Fresh = async () => <p>{"fresh " + await notesOf(open())}</p>;

export default () => <main><Suspense><Warm /></Suspense><Suspense><Fresh /></Suspense><Cached /></main>;`;
}

/** The cached function opens the circuit, so that the later calls are refused without any I/O. */
const UNREACHABLE = `import { Suspense } from "react";
import { Pool } from "holdfast/pg";
import { connect } from "holdfast/postgres";

const db = connect("postgres://app@%2Fno%2Ffolder/shop", { warnings: false });
const read = (from) => from.query("select 1");
const calls = [read, (db) => db.transaction(read), (db) => db.reserve(read), (db) => db.batch(["select 1"]),
  (db) => Array.fromAsync(db.stream("select 1")), (db) => read(new Pool(db))];

async function Cached() {
  "use cache";
  while (await read(db).catch(({ attempts }) => attempts) > 0);
  return null;
}
const Call = async ({ call }) => <p>{await call(db).catch(() => "failed in " + (process.env.NEXT_PHASE ?? "a request"))}</p>;

export default () => <main>{calls.map((call, key) => <Suspense key={key}><Call call={call} /></Suspense>)}<Cached /></main>;`;

/** `generateStaticParams` and the page share a cached function, which queries over TCP and HTTP. */
const STATIC_PARAMS = `import { scenarios } from "../../../clients";

const clients = ["postgres", "neon", "planetscale"].map((name) => scenarios[name].open());

async function notes() {
  "use cache";
  return await Promise.all(clients.map(async (db) => (await db.query("select body from notes")).rows[0].body));
}
export const generateStaticParams = async () => (await notes()).map((body) => ({ body }));

export default async ({ params }) => <p>{(await params).body + ": " + await notes()}</p>;`;

const ENTRIES = Object.entries(SCENARIOS).map(([name, [client, calls]]) =>
  `"${name}": { open: () => ${client}, calls: [${calls}] }`
);

export const CACHE_COMPONENTS_FILES: Readonly<Record<string, string>> = {
  "next.config.js": `export default {
    cacheComponents: true,
    partialPrefetching: true,
    experimental: { agentUpgrade: false, prerenderEarlyExit: false },
  };`,
  "clients.js": `${CLIENTS}\nexport const scenarios = { ${ENTRIES.join(",\n")} };`,
  "app/unreachable/page.jsx": UNREACHABLE,
  "app/notes/[body]/page.jsx": STATIC_PARAMS,
  ...Object.fromEntries(SCENARIO_NAMES.map((name) => [`app/${name}/page.jsx`, pageOf(name)])),
};
