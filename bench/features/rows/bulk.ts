/**
 * Streams, COPY and inserts of many objects, by holdfast's own API and by its drop-in, beside postgres.js.
 *
 * @module
 */

import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Sql, TransactionSql } from "postgres";
import { checkCount } from "../../workloads/tables.ts";
import { openDropIn, openHoldfast, openPostgresJs, POSTGRES_JS } from "../clients.ts";
import { entriesOf, type Entry, ENTRY_COLUMNS, ITEMS_UP_TO, READ_ITEMS } from "../data.ts";
import {
  BULK_SIZES,
  type Feature,
  type Open,
  type Operation,
  overClients,
  type Servers,
} from "../feature.ts";

const CURSOR_ROWS = 1_000;
/** postgres.js sends a parameter for each value, and a statement can have 65,535. */
const ROWS_PER_INSERT = 10_000;
const LINE_FEED = 10;

function overPostgresJs(operationOf: (sql: Sql) => Operation): Open<Operation> {
  return async (servers) => operationOf(await openPostgresJs(servers));
}

async function stream(servers: Servers): Promise<Operation> {
  const db = await openHoldfast(servers);
  return async (size) => {
    let count = 0;
    for await (const _ of db.stream(READ_ITEMS, [size])) count++;
    checkCount(count, size);
  };
}

function cursor(sql: Sql): Operation {
  return async (size) => {
    let count = 0;
    const query = sql.unsafe(READ_ITEMS, [size], { prepare: true });
    for await (const rows of query.cursor(CURSOR_ROWS)) count += rows.length;
    checkCount(count, size);
  };
}

function copyOutText(size: number): string {
  return `copy (${ITEMS_UP_TO} ${size}) to stdout`;
}

/** Checks that the last line is whole and has the last key. Counting lines would add much to the measured time. */
async function checkCopied(chunks: AsyncIterable<Uint8Array>, size: number): Promise<void> {
  let last: Uint8Array = new Uint8Array();
  for await (const chunk of chunks) last = chunk;
  if (last.at(-1) !== LINE_FEED) throw new Error("COPY ended within a line");
  const line = last.subarray(last.lastIndexOf(LINE_FEED, -2) + 1);
  checkCount(Number.parseInt(new TextDecoder().decode(line), 10), size);
}

async function copyOut(servers: Servers): Promise<Operation> {
  const db = await openHoldfast(servers);
  const { copyTo } = await import("../../../adapters/integrations/copy/mod.ts");
  return (size) => checkCopied(copyTo(db, copyOutText(size)), size);
}

function readable(sql: Sql): Operation {
  return async (size) => checkCopied(await sql.unsafe(copyOutText(size)).readable(), size);
}

async function copyIn(servers: Servers): Promise<Operation> {
  const db = await openHoldfast(servers);
  const { copyFrom } = await import("../../../adapters/integrations/copy/mod.ts");
  const target = { table: "entries", columns: ENTRY_COLUMNS };
  return async (size) =>
    checkCount((await copyFrom(db, target, entriesOf(size))).rowsAffected, size);
}

function copyLine({ id, name, active, at }: Entry): string {
  return `${id}\t${name.replaceAll(/[\\\t\n\r]/g, "\\$&")}\t${active}\t${at.toISOString()}\n`;
}

/** The stream has no count of rows. It finishes only when the server has completed the COPY. */
function writable(sql: Sql): Operation {
  return async (size) => {
    const lines = Readable.from([entriesOf(size).map(copyLine).join("")]);
    await pipeline(lines, await sql`copy entries from stdin`.writable());
  };
}

async function insertObjects(servers: Servers): Promise<Operation> {
  const db = await openHoldfast(servers);
  const { sql } = await import("../../../mod.ts");
  return async (size) => {
    const { rowsAffected } = await db.sql`insert into entries ${sql.insert(entriesOf(size))}`;
    checkCount(rowsAffected, size);
  };
}

function insertInParts(sql: Sql): Operation {
  const insert = async (on: Sql | TransactionSql, entries: Entry[]): Promise<void> =>
    checkCount((await on`insert into entries ${on(entries)}`).count, entries.length);
  return async (size) => {
    const entries = entriesOf(size);
    if (size <= ROWS_PER_INSERT) return await insert(sql, entries);
    await sql.begin(async (tx) => {
      for (let at = 0; at < size; at += ROWS_PER_INSERT) {
        await insert(tx, entries.slice(at, at + ROWS_PER_INSERT));
      }
    });
  };
}

const SHARED = { rival: POSTGRES_JS, sizes: BULK_SIZES };

export const BULK_FEATURES: readonly Feature[] = [
  { ...SHARED, title: "stream", open: { holdfast: stream, rival: overPostgresJs(cursor) } },
  { ...SHARED, title: "COPY out", open: { holdfast: copyOut, rival: overPostgresJs(readable) } },
  {
    ...SHARED,
    title: "COPY in, from objects",
    open: { holdfast: copyIn, rival: overPostgresJs(writable) },
  },
  {
    title: "sql.insert",
    rival: POSTGRES_JS,
    sizes: [1, 10_000, 100_000],
    open: { holdfast: insertObjects, rival: overPostgresJs(insertInParts) },
  },
  {
    ...SHARED,
    title: "compat/postgres: cursor",
    open: overClients(cursor, openDropIn, openPostgresJs),
  },
  {
    ...SHARED,
    title: "compat/postgres: COPY out",
    open: overClients(readable, openDropIn, openPostgresJs),
  },
  {
    ...SHARED,
    title: "compat/postgres: COPY in",
    open: overClients(writable, openDropIn, openPostgresJs),
  },
];
