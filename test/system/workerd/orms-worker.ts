/** One client, one pool and one of each ORM at module scope, for requests with and without `sessionPerRequest`. */

import { setTimeout as sleep } from "node:timers/promises";
import { PrismaPg } from "@prisma/adapter-pg";
import type { SqlQuery } from "@prisma/driver-adapter-utils";
import { DurableObject, env } from "cloudflare:workers";
import { eq, sql } from "drizzle-orm";
import { drizzle as overPool } from "drizzle-orm/node-postgres";
import { type PgDatabase, type PgQueryResultHKT, pgTable, text } from "drizzle-orm/pg-core";
import type pg from "pg";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { Client, Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { sessionPerRequest } from "../../../mod.ts";

const db = connect([String(env["PRIMARY"]), String(env["REPLICA"])], {
  // The tests tell the replica by a row that it lacks. A check would find it stopped, and move its reads.
  probe: { intervalMs: 0 },
  readPreference: "secondaryPreferred",
});
const pool = new Pool(db);
const single = new Pool(db.session({ readPreference: "primary" }), { max: 1 });
const config = { connectionString: String(env["PRIMARY"]) };
const configured = new Pool(config);
const prisma = await new PrismaPg(pool).connect();
const notes = pgTable("notes", { id: text().primaryKey() });

const stalled = new Set<string>();
let connects = 0;
single.on("connect", () => connects++);
let kept: pg.PoolClient | undefined;
const inGlobalScope = [
  await pool.query("select 1").catch(messageOf),
  await Promise.resolve().then(() => new Client(db)).catch(messageOf),
  pool.totalCount,
];
await pool.end();

/** The same few things with each ORM. */
interface Orm {
  write(id: string): Promise<unknown>;
  /** Writes in a transaction, and waits for `then` before the commit. */
  writeInTransaction(id: string, then: () => Promise<unknown>): Promise<unknown>;
  count(id: string): Promise<number>;
}

function ofDrizzle(orm: PgDatabase<PgQueryResultHKT>): Orm {
  return {
    write: async (id) => await orm.insert(notes).values({ id }),
    writeInTransaction: (id, then) =>
      orm.transaction(async (tx) => {
        await tx.insert(notes).values({ id });
        await then();
      }),
    count: async (id) =>
      (await orm.select({ one: sql`1` }).from(notes).where(eq(notes.id, id))).length,
  };
}

function statement(sql: string, ...args: string[]): SqlQuery {
  return { sql, args, argTypes: args.map(() => ({ scalarType: "string", arity: "scalar" })) };
}

const INSERT = "insert into notes values ($1)";
const ORMS: Record<string, Orm> = {
  drizzle: ofDrizzle(drizzle(db)),
  "node-postgres": ofDrizzle(overPool({ client: pool })),
  prisma: {
    write: (id) => prisma.executeRaw(statement(INSERT, id)),
    async writeInTransaction(id, then) {
      const tx = await prisma.startTransaction();
      await tx.executeRaw(statement(INSERT, id));
      await then();
      await tx.executeRaw(statement("commit"));
      await tx.commit();
    },
    count: async (id) =>
      (await prisma.queryRaw(statement("select 1 from notes where id = $1", id))).rows.length,
  },
};

function messageOf(error: Error): string {
  return error.message;
}

async function valueOf(on: pg.Pool | pg.ClientBase, query: string): Promise<unknown> {
  return (await on.query({ text: query, rowMode: "array" })).rows[0]?.[0];
}

const DEEDS: Record<string, (orm: Orm, id: string, ctx: ExecutionContext) => unknown> = {
  write: async (orm, id) => {
    await orm.write(id);
    return await orm.count(id);
  },
  transaction: async (orm, id) => {
    await orm.writeInTransaction(id, () => Promise.resolve());
    return await orm.count(id);
  },
  read: (orm, id) => orm.count(id),
  /** The response ends the request inside a transaction. */
  cut: (orm, id) =>
    new Promise((resolve, reject) => {
      orm.writeInTransaction(id, () => new Promise(() => resolve("cut"))).catch(reject);
    }),
  /** The response ends the request before it has a connection. */
  "cut early": (orm, id) => {
    orm.count(id).catch(() => {});
    return "cut";
  },
  /** It waits in a transaction until its caller hangs up. */
  stall: (orm, id) =>
    orm.writeInTransaction(id, () => {
      stalled.add(id);
      return sleep(600_000);
    }),

  configured: async () => {
    const all = [configured, new Pool(config), await new Client(config).connect()];
    return await Promise.all(all.map(async (one) => {
      await one.query("select pg_backend_pid()");
      const value = await valueOf(one, "select 1");
      await one.end();
      return value;
    }));
  },
  checkout: async () => {
    const fresh = connect(String(env["PRIMARY"]));
    await new Pool(fresh).connect();
    return fresh.stats().endpoints[0]?.pool;
  },
  "global scope": () => inGlobalScope,
  one: () => valueOf(single, "select 1"),
  /** Takes the pool's only client for good, with a setting, and leaves a caller in the queue. */
  keep: async () => {
    kept = await single.connect();
    await kept.query("set application_name = 'kept'");
    void single.query("select 1");
    return [single.totalCount, single.waitingCount];
  },
  "after keep": async () => ({
    counts: [single.totalCount, single.waitingCount],
    name: await valueOf(single, "show application_name"),
    ofKept: await kept?.query("select 1").catch(messageOf),
    connects,
  }),
  end: async () => {
    const before = await valueOf(single, "select 1");
    await single.end();
    return [before, single.totalCount, await valueOf(single, "select 2")];
  },
  "end own pool": async (_orm, _id, ctx) => {
    const own = new Pool(db.session({ ctx }));
    await own.query("select 1");
    await own.end();
    return await own.query("select 1").catch(messageOf);
  },
  /** More transactions at once than a request has connections at first. */
  "five clients": async () => {
    const clients = await Promise.all(Array.from({ length: 5 }, () => pool.connect()));
    await Promise.all(clients.map((client) => client.query("begin")));
    const pids = await Promise.all(clients.map((one) => valueOf(one, "select pg_backend_pid()")));
    return new Set(pids).size;
  },
  object: async () => {
    const room = (env["Room"] as DurableObjectNamespace<Room>).getByName("room");
    return await Promise.all(Array.from({ length: 10 }, (_, n) => room.askAndEnd(n)));
  },
};

export class Room extends DurableObject {
  async askAndEnd(n: number): Promise<unknown> {
    try {
      return await valueOf(single, `select ${n} from pg_sleep(0.01)`);
    } finally {
      await single.end();
    }
  }
}

async function handle(request: Request, _env: unknown, ctx: ExecutionContext): Promise<Response> {
  const { orm = "drizzle", deed = "", id = "" } = Object.fromEntries(
    new URL(request.url).searchParams,
  );
  return Response.json(await DEEDS[deed]?.(ORMS[orm] as Orm, id, ctx));
}

const wrapped = sessionPerRequest(db, handle);

/** Is the caller of a request, and hangs up. Miniflare does not pass on that a caller from outside has. */
async function abort(url: URL, ctx: ExecutionContext): Promise<Response> {
  const { exports } = ctx as unknown as { exports: { default: { fetch: typeof fetch } } };
  const hangUp = new AbortController();
  url.searchParams.set("deed", "stall");
  const ended = exports.default.fetch(url, { signal: hangUp.signal }).catch(({ name }) => name);
  while (!stalled.has(url.searchParams.get("id") ?? "")) await sleep(100);
  hangUp.abort();
  return Response.json(await ended);
}

export default {
  fetch(request: Request, given: unknown, ctx: ExecutionContext): Promise<Response> {
    const url = new URL(request.url);
    if (url.searchParams.get("deed") === "abort") return abort(url, ctx);
    return (url.pathname === "/wrapped" ? wrapped : handle)(request, given, ctx);
  },
};
