/**
 * Calls for a tenant, beside postgres.js with a transaction that sets the tenant first.
 *
 * @module
 */

import type { Sql } from "postgres";
import { checkCount } from "../../workloads/tables.ts";
import {
  checkItems,
  openHoldfast,
  openPostgresJs,
  overHoldfast,
  POSTGRES_JS,
  readItems,
  type Statements,
} from "../clients.ts";
import { READ_ITEMS } from "../data.ts";
import {
  type Feature,
  type Operation,
  overClients,
  type Servers,
  USUAL_SIZES,
} from "../feature.ts";

type Reader = Pick<Statements, "read">;
type Handler = (request: Request) => Promise<Response> | Response;

const TENANTS = 50;
const SITE = "https://shop.example/";

let calls = 0;

function nextTenant(): string {
  return `tenant ${calls++ % TENANTS}`;
}

/** The login role, which is the only one that the cluster lets it take. */
function roleOf({ url }: Servers): string {
  return new URL(url).username;
}

/** Sends the settings and the statement together, in one transaction. */
function withSettings(sql: Sql, role?: string): Statements {
  const run = async (text: string, values: unknown[]) => {
    const [, result] = await sql.begin((tx) => [
      role === undefined
        ? tx`select set_config('app.tenant', ${nextTenant()}, true)`
        : tx`select set_config('role', ${role}, true), set_config('app.tenant', ${nextTenant()}, true)`,
      tx.unsafe(text, values as never, { prepare: true }),
    ]);
    return result as unknown as unknown[] & { readonly count: number };
  };
  return { read: run, write: async (text, values) => (await run(text, values)).count };
}

function handlerOver(client: Statements): Handler {
  return async ({ method, url }) => {
    const values = [Number(url.slice(SITE.length))];
    return Response.json(
      method === "GET"
        ? await client.read(READ_ITEMS, values)
        : await client.write("insert into entries (id) values ($1)", values),
    );
  };
}

async function holdfastHandler(servers: Servers): Promise<Handler> {
  const { sessionPerRequest } = await import("../../../mod.ts");
  const db = await openHoldfast(servers);
  return sessionPerRequest(db, handlerOver(overHoldfast(db)), {
    bookmark: "cookie",
    settings: () => ({ "app.tenant": nextTenant() }),
  });
}

async function postgresJsHandler(servers: Servers): Promise<Handler> {
  return handlerOver(withSettings(await openPostgresJs(servers)));
}

/** Sends requests as a browser does, with the cookie that was set last. */
function visitor(handler: Handler): (method: string, size: number) => Promise<unknown> {
  let cookie = "theme=dark";
  return async (method, size) => {
    const response = await handler(new Request(SITE + size, { method, headers: { cookie } }));
    cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
    return await response.json();
  };
}

async function get(handler: Handler): Promise<Operation> {
  const send = visitor(handler);
  // After a write, the reads have a bookmark to check.
  await send("POST", 1);
  return async (size) => checkItems(await send("GET", size) as unknown[], size);
}

function post(handler: Handler): Operation {
  const send = visitor(handler);
  return async (size) => checkCount(await send("POST", size) as number, 1);
}

async function guardedReader(servers: Servers): Promise<Reader> {
  const { connect } = await import("../../../adapters/connectors/postgres/mod.ts");
  const db = connect(servers.url, { requireTenant: ["role", "app.tenant"] });
  const client = overHoldfast(db);
  const role = roleOf(servers);
  return {
    read: (text, values) =>
      db.withSession(async () => await client.read(text, values), {
        role,
        settings: { "app.tenant": nextTenant() },
      }),
  };
}

async function postgresJsReader(servers: Servers): Promise<Reader> {
  return withSettings(await openPostgresJs(servers), roleOf(servers));
}

const RIVAL = `${POSTGRES_JS}, by hand`;

export const TENANT_FEATURES: readonly Feature[] = [
  {
    title: "cookie and tenant: GET",
    rival: RIVAL,
    sizes: USUAL_SIZES,
    open: overClients(get, holdfastHandler, postgresJsHandler),
  },
  {
    title: "cookie and tenant: POST",
    rival: RIVAL,
    sizes: [1],
    open: overClients(post, holdfastHandler, postgresJsHandler),
  },
  {
    title: "requireTenant and a role: read",
    rival: RIVAL,
    sizes: USUAL_SIZES,
    open: overClients(readItems, guardedReader, postgresJsReader),
  },
];
