/** What a connection's prepared statements take of the server's memory. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../../../../adapters/connectors/postgres/mod.ts";
import type { Connection } from "../../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";

type Statement = readonly [text: string, params: readonly unknown[]];

const list = (length: number, item: (at: number) => string, separator = ", ") =>
  Array.from({ length }, (_, at) => item(at)).join(separator);
const ones = (length: number) => Array.from({ length }, () => 1);
const insert = (rows: number, row: (at: number) => string) =>
  `insert into events values ${list(rows, (at) => `(${row(at)})`)}`;

const batch = (rows: number): Statement => [
  insert(rows, (row) => list(5, (at) => `$${5 * row + at + 1}`)),
  ones(5 * rows),
];
const lookup = (n: number): Statement => [`select b, c as c${n} from events where a = $1`, [0]];

/** By kind, the number of texts that would take more than 20 MB, and the nth of them. */
const LARGE: Readonly<Record<string, readonly [count: number, (n: number) => Statement]>> = {
  "bulk inserts": [60, (n) => batch(300 + n)],
  "bulk inserts with defaults": [
    40,
    (n) => [insert(300 + n, (row) => `$${row + 1}, ${list(4, () => "default")}`), ones(300 + n)],
  ],
  "bulk inserts with literals": [40, (n) => [insert(300 + n, () => "1,1,1,1,1"), []]],
  "IN lists": [
    80,
    (n) => [`select where 0 in (${list(1000 + n, (at) => `$${at + 1}`)})`, ones(1000 + n)],
  ],
  "conditions with OR": [
    80,
    (n) => [
      `select from wide where ${list(200 + n, (at) => `c0 = $${at + 1}`, " or ")}`,
      ones(200 + n),
    ],
  ],
  "wide results": [300, (n) => [`select *, ${n} from wide where c0 = $1`, [1]]],
};

describe.skipIf(whyNoCluster())("the server's memory for prepared statements", () => {
  let cluster: Cluster, connection: Connection;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`create unlogged table events (a int, b int, c int, d int, e int);
      create table wide (${list(100, (at) => `c${at} int`)});
      grant all on events, wide to public;
      grant pg_read_all_stats to "${cluster.user}"`);
  });
  beforeEach(async () => {
    await cluster.primary.query("truncate events");
    connection = await postgres(cluster.primary.url()).renew().connect({ timeoutMs: 10_000 });
  });
  afterEach(() => connection.close());
  afterAll(() => cluster?.stop());

  async function run([text, params]: Statement, times: number): Promise<void> {
    for (let left = times; left > 0; left--) await connection.run(text, params, { prepare: true });
  }
  async function figure(text: string): Promise<number> {
    const { rows } = await connection.run<{ n: number }>(text, [], { prepare: false });
    return rows[0]?.n ?? NaN;
  }
  const megabytes = () =>
    figure(`select sum(total_bytes)::float8 / 1048576 as n from pg_backend_memory_contexts
      where name ~ '^Cached'`);
  const prepared = (parameters: string) =>
    figure(`select count(*)::int as n from pg_prepared_statements
      where cardinality(parameter_types) ${parameters}`);

  test.each(Object.entries(LARGE))("%s take about 16 MB", async (_, [count, nth]) => {
    // From its sixth run as a prepared statement, each has a generic plan too.
    for (let n = 0; n < count; n++) await run(nth(n), 8);
    const used = await megabytes();
    expect(used).toBeLessThan(17);
    expect(used).toBeGreaterThan(10);
  });

  test("a batch that comes often is prepared, and stays while rare ones give way to small statements", async () => {
    for (let rows = 300; rows < 380; rows++) await run(batch(rows), 2);
    await run(batch(400), 20);
    await connection.run("delete from events", [], { prepare: false });
    for (let n = 0; n < 1_000; n++) await run(lookup(n), 2);
    expect([await prepared("= 2000"), await prepared("= 1")]).toEqual([1, 1_000]);
    expect(await megabytes()).toBeLessThan(17);
  });

  test("batches displace no small statement", async () => {
    for (let n = 0; n < 300; n++) await run(lookup(n), 2);
    for (let rows = 300; rows < 350; rows++) await run(batch(rows), 20);
    expect([await prepared("= 1"), await prepared("= 1745")]).toEqual([300, 1]);
  });

  test("while there is room, a batch of a rare size is prepared on its second run", async () => {
    for (let rows = 1; rows <= 100; rows++) await run(batch(rows), 2);
    expect(await prepared("> 1")).toBe(100);
  });

  test.each([
    ["a list", 50_000, ""],
    ["a bulky list before a long comment", 70_000, ` -- ${"x".repeat(10_000)}`],
  ])("a statement that would take all the memory is not prepared: %s", async (_, items, end) => {
    await run(lookup(0), 2);
    await run([`select where 0 in (${list(items, () => "1", ",")})${end}`, []], 18);
    expect([await prepared("= 1"), await prepared("= 0")]).toEqual([1, 0]);
  });
});
