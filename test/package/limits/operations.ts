/** The operations whose work is counted, for each kind of client. All clients have their default options. */

import { eq } from "drizzle-orm-1";
import { drizzle } from "drizzle-orm-1/node-postgres";
import { integer, pgTable, text } from "drizzle-orm-1/pg-core";
import { type Holdfast, sessionPerRequest } from "holdfast";
import { HoldfastDialect } from "holdfast/kysely";
import { Pool } from "holdfast/pg";
import { connect } from "holdfast/postgres";
import { type Dialect, Kysely, PostgresDialect } from "kysely";

export type Operations = Record<string, (id: number) => Promise<unknown>>;
interface Queryable {
  query(text: string, values?: unknown[]): Promise<unknown>;
}
type Within = (work: (on: Queryable) => Promise<unknown>) => Promise<unknown>;

const SELECT = "select id, name from item where id = $1";
const INSERT = "insert into log values ($1, $2)";
let texts = 0;
const newText = (): string => `select id, name, ${1e6 + texts++} as k from item where id = $1`;

function bySql(db: Queryable, inTransaction: Within): Operations {
  return {
    "select": (id) => db.query(SELECT, [id]),
    "insert": (id) => db.query(INSERT, [id, "a name"]),
    "transaction": (id) =>
      inTransaction(async (tx) => {
        await tx.query(SELECT, [id]);
        await tx.query("update item set n = $1 where id = $2", [id, id]);
      }),
    "new text": (id) => db.query(newText(), [id]),
    "new texts in a transaction": (id) =>
      inTransaction(async (tx) => {
        await tx.query(newText(), [id]);
        await tx.query(newText(), [id]);
      }),
  };
}

function byClient(db: Holdfast): Operations {
  return bySql(db, (work) => db.transaction(work));
}

function byPool(pool: Pool): Operations {
  const checkedOut: Within = async (work) => {
    const client = await pool.connect();
    await work(client);
    client.release();
  };
  return {
    "checkout and select": (id) => checkedOut((client) => client.query(SELECT, [id])),
    "checkout and insert": (id) => checkedOut((client) => client.query(INSERT, [id, "a name"])),
    ...bySql(pool, (work) =>
      checkedOut(async (client) => {
        await client.query("begin");
        await work(client);
        await client.query("commit");
      })),
  };
}

function byKysely(dialect: Dialect): Operations {
  type Row = { id: number; name: string; n?: number };
  const db = new Kysely<{ item: Row; log: Row }>({ dialect });
  const select = (id: number, on = db) =>
    on.selectFrom("item").select(["id", "name"]).where("id", "=", id).execute();
  return {
    select,
    insert: (id) => db.insertInto("log").values({ id, name: "a name" }).execute(),
    transaction: (id) =>
      db.transaction().execute(async (tx) => {
        await select(id, tx);
        await tx.updateTable("item").set({ n: id }).where("id", "=", id).execute();
      }),
  };
}

function byDrizzle(pool: Pool): Operations {
  const db = drizzle({ client: pool as never });
  const item = pgTable("item", { id: integer(), name: text(), n: integer() });
  const log = pgTable("log", { id: integer(), name: text() });
  const select = async (id: number, on: Pick<typeof db, "select"> = db) =>
    await on.select({ id: item.id, name: item.name }).from(item).where(eq(item.id, id));
  return {
    select,
    insert: async (id) => await db.insert(log).values({ id, name: "a name" }),
    transaction: (id) =>
      db.transaction(async (tx) => {
        await select(id, tx);
        await tx.update(item).set({ n: id }).where(eq(item.id, id));
      }),
  };
}

/** Each operation is a request of its own. */
function perRequest(db: Holdfast): Operations {
  const request = new Request("http://localhost/");
  return Object.fromEntries(
    Object.entries(byClient(db)).map(([name, run]) => {
      const handler = sessionPerRequest(db, async (_: Request, id: number) => void await run(id));
      return [name, (id: number) => handler(request, id)];
    }),
  );
}

function byTag(db: Holdfast): Operations {
  return { select: (id) => db.sql`select id, name from item where id = ${id}` };
}

/** By name, what opens a client on the URLs of a primary and its replica. */
export const CLIENTS: Record<string, (urls: string[]) => Operations> = {
  "connect()": ([url]) => byClient(connect(url)),
  "connect() with a replica": (urls) =>
    byClient(connect(urls, { readPreference: "secondaryPreferred" })),
  "db.sql": ([url]) => byTag(connect(url)),
  "sessionPerRequest": ([url]) => perRequest(connect(url)),
  "holdfast/pg": ([url]) => byPool(new Pool(connect(url))),
  "holdfast/kysely": ([url]) => byKysely(new HoldfastDialect(connect(url))),
  "Kysely on holdfast/pg": ([url]) =>
    byKysely(new PostgresDialect({ pool: new Pool(connect(url)) as never })),
  "Drizzle on holdfast/pg": ([url]) => byDrizzle(new Pool(connect(url))),
};
