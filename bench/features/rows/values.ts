/**
 * Kinds of values and of statement texts, beside postgres.js.
 *
 * @module
 */

import { checkCount, checkRows } from "../../workloads/tables.ts";
import {
  checkItems,
  holdfastStatements,
  openHoldfast,
  openPostgresJs,
  POSTGRES_JS,
  postgresJsStatements,
  type Statements,
} from "../clients.ts";
import { DOCUMENT_SIZES, documentOf, listOf, oncePerSize } from "../data.ts";
import {
  BULK_SIZES,
  type Feature,
  type Open,
  type Operation,
  overClients,
  type Servers,
  USUAL_SIZES,
} from "../feature.ts";

const TIME_ZONE = "Europe/Berlin";

function checkFound(rows: readonly unknown[], expected: number): void {
  checkRows<{ readonly found: number }>(rows, 1, 1, ({ found }) => found === expected);
}

function readWide(client: Statements): Operation {
  return async (size) => {
    const rows = await client.read("select * from wide where id <= $1", [size]);
    checkRows<{ readonly c96: string }>(rows, 1, size, (row, id) => row.c96 === `v${id}`);
  };
}

function readDocument(table: string): (client: Statements) => Operation {
  const text = `select body from ${table} where id = $1`;
  return (client) => async (size) => {
    const [row] = await client.read(text, [size]) as { body: { items: unknown[] } }[];
    checkCount(row?.body.items.length, size);
  };
}

function sendDocument(client: Statements): Operation {
  const text = "select json_array_length($1::json -> 'items') as found";
  return async (size) => checkFound(await client.read(text, [documentOf(size)]), size);
}

function readArrays(client: Statements): Operation {
  return async (size) =>
    checkRows<{ readonly numbers: number[]; readonly tags: string[] }>(
      await client.read("select * from lists where id <= $1", [size]),
      1,
      size,
      ({ numbers, tags }, id) => numbers[0] === id + 1 && tags[0] === `tag ${id + 1}`,
    );
}

function sendArrays(client: Statements): Operation {
  const text = "select cardinality($1::int[]) + cardinality($2::text[]) as found";
  const arraysOf = oncePerSize((size) => [
    listOf(size, (index) => index),
    listOf(size, (index) => `name ${index}`),
  ]);
  return async (size) => checkFound(await client.read(text, arraysOf(size)), 2 * size);
}

function readTimes(columns: string): (client: Statements) => Operation {
  const text = `select ${columns} from items where id <= $1`;
  return (client) => async (size) =>
    checkRows<{ readonly local: Date }>(
      await client.read(text, [size]),
      1,
      size,
      ({ local }) => local.getTime() > 0,
    );
}

function outsideUtc(open: Open<Statements>): Open<Statements> {
  return async (servers) => {
    const options = encodeURIComponent(`-c timezone=${TIME_ZONE}`);
    const client = await open({ ...servers, url: `${servers.url}?options=${options}` });
    const rows = await client.read("select current_setting('timezone') as zone", []);
    checkRows<{ readonly zone: string }>(rows, 1, 1, ({ zone }) => zone === TIME_ZONE);
    return client;
  };
}

function sendNewTexts(client: Statements): Operation {
  const namesOf = oncePerSize((size) => listOf(size, (index) => `'name ${index}'`).join(","));
  let sent = 0;
  return async (size) => {
    const serial = sent++;
    const columns = `${serial} as found, 1 as column${serial}`;
    const text = `select ${columns} where 'name 0' in (${namesOf(size)})`;
    checkFound(await client.read(text, [], true), serial);
  };
}

async function joinConditions(servers: Servers): Promise<Operation> {
  const db = await openHoldfast(servers);
  const { sql } = await import("../../../mod.ts");
  return async (size) => {
    const anyOf = sql.join(listOf(size, (index) => sql`id = ${index + 1}`), sql` or `);
    checkItems((await db.sql`select name from items where ${anyOf} order by id`).rows, size);
  };
}

async function listConditions(servers: Servers): Promise<Operation> {
  const sql = await openPostgresJs(servers);
  return async (size) => {
    const anyOf = listOf(size, (index) => index === 0 ? sql`id = ${1}` : sql`or id = ${index + 1}`);
    checkItems(await sql`select name from items where ${anyOf} order by id`, size);
  };
}

function feature(
  title: string,
  sizes: readonly number[],
  operationOf: (client: Statements) => Operation,
): Feature {
  const open = overClients(operationOf, holdfastStatements, postgresJsStatements);
  return { title, rival: POSTGRES_JS, sizes, open };
}

export const VALUE_FEATURES: readonly Feature[] = [
  feature("rows of 100 columns", [1, 100, 1_000], readWide),
  feature("one JSON value: read", DOCUMENT_SIZES, readDocument("documents")),
  feature("one JSON value: send", DOCUMENT_SIZES, sendDocument),
  {
    ...feature(
      "JSON with large integers",
      DOCUMENT_SIZES,
      readDocument("documents_with_large_ids"),
    ),
    rival: `${POSTGRES_JS}, which rounds them`,
  },
  feature("arrays: read", [1, 200, 2_000], readArrays),
  feature("arrays: send", BULK_SIZES, sendArrays),
  feature(
    "timestamps and dates",
    USUAL_SIZES,
    readTimes("at, at::timestamp as local, at::date as day"),
  ),
  {
    title: "timestamps in a session outside UTC",
    rival: `${POSTGRES_JS}, which ignores the zone`,
    sizes: USUAL_SIZES,
    open: overClients(
      readTimes("at::timestamp as local"),
      outsideUtc(holdfastStatements),
      outsideUtc(postgresJsStatements),
    ),
  },
  feature("texts that never repeat", [1, 500, 5_000], sendNewTexts),
  {
    title: "sql.join with OR",
    rival: POSTGRES_JS,
    sizes: [1, 20, 200],
    open: { holdfast: joinConditions, rival: listConditions },
  },
];
