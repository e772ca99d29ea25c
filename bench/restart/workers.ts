/**
 * The Workers of the `restart` benchmark. Each request gets a new isolate, which runs one statement.
 *
 * @module
 */

import { fileIn } from "../../test/package/docs/blocks.ts";
import type { Workerd } from "../../test/system/workerd/workerd.ts";
import { bundleText, startHost } from "../isolate-host.ts";

/** Without a unique key, so that a write that ran twice shows. */
export const SCHEMA = "create table visits (id int not null)";

/** Each Worker supplies `query`. */
const HANDLER = `async function fetch(request) {
  const id = new URL(request.url).searchParams.get("id");
  try {
    if (request.method === "POST") await query("insert into visits values ($1)", [id]);
    else await query("select count(*) from visits", []);
    return new Response("ok");
  } catch (error) {
    return new Response([error, error.cause].filter(Boolean).join("; cause: "), { status: 500 });
  }
}`;

/** The README's store. */
export const OBJECT = "store: durableObject(env.HOLDFAST)";

/** The README's Worker with that handler, and with `option` in place of its store. */
export function readmeWorker(option: string): string {
  let text = edit(fileIn("README.md", "src/worker.ts"), /^async function fetch[^]*?^}/m, HANDLER);
  text = edit(text, `${OBJECT},`, `...{ ${option} },`);
  if (option !== OBJECT) text = edit(text, "extends coordinator(db, DurableObject)", "");
  return `import { workersKv } from "holdfast/cloudflare";
    const query = (text, params) => db.query(text, params);
    ${text}`;
}

function edit(text: string, old: string | RegExp, replacement: string): string {
  const edited = text.replace(old, () => replacement);
  if (edited === text) throw new Error(`The README's Worker no longer has ${old}`);
  return edited;
}

/** A Worker with that handler, whose `query` has this body. */
export function driverWorker(driver: string, query: string): string {
  return `import { env, waitUntil } from "cloudflare:workers";
    import driver from "${driver}";
    async function query(text, params) { ${query} }
    ${HANDLER}
    export class HoldfastCoordinator {}
    export default { fetch };`;
}

const PG = `const client = new driver.Client(env.DATABASE_URL);
  await client.connect();
  await client.query(text, params);
  waitUntil(client.end());`;

/** The default backoff grows to 20 s, which would lengthen any wait. */
const POSTGRES_JS = `
  const sql = driver(env.DATABASE_URL, { max: 1, fetch_types: false, backoff: () => 0.5 });
  await sql.unsafe(text, params);
  waitUntil(sql.end());`;

/** The source of each Worker, in the order of the report. */
export const WORKERS: Readonly<Record<string, string>> = {
  "holdfast, Durable Object": readmeWorker(OBJECT),
  "holdfast, KV": readmeWorker("store: workersKv(env.KV)"),
  "holdfast, no store": readmeWorker(""),
  "`pg`": driverWorker("pg", PG),
  "postgres.js 4": driverWorker("postgres-4", POSTGRES_JS),
  // With several hosts, version 3 also retries a refused connection.
  "postgres.js 3, host listed twice": driverWorker(
    "postgres",
    `env.DATABASE_URL = env.DATABASE_URL.replace(/@([^/]+)/, "@$1,$1"); ${POSTGRES_JS}`,
  ),
};

/** Starts the named Worker with an empty store. */
export async function deploy(name: string, url: string): Promise<Workerd> {
  return await startHost(await bundleText(WORKERS[name] ?? ""), { DATABASE_URL: url }, "deployed");
}

/** Sends a request that writes `id`, or without one reads. Rejects with the Worker's error. */
export async function request(workerd: Workerd, id?: number): Promise<void> {
  const response = await fetch(new URL(`?id=${id ?? ""}`, await workerd.mf.ready), {
    method: id === undefined ? "GET" : "POST",
    headers: { connection: "close" },
  });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
}
