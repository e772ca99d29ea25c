/** The HTTP API with its default limits, in a process with a Worker's heap of 128 MB. */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { tokenTableSql } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { createTokens, type Tokens } from "../fixture.ts";
import { configFor } from "../sql/config.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** For one request at a time: the size of `HUGE`, which must never be held. Uncollected garbage takes up to 200 MB. */
const MAX_RSS_GROWTH = 250_000_000;
const HUGE = "repeat(repeat('x', 1000), 250000)";
const ENDLESS = "select repeat('x', 2000), generate_series(1, 1000000000)";
const documentOf = (count: number): string => `('[' || repeat('{},', ${count}) || '{}]')::json`;
const ROUTES = ["query", "transaction", "sql", "sql batch", "lines"] as const;
type Route = typeof ROUTES[number];

describe.skipIf(missing)(`with a heap of 128 MB ${missing ?? ""}`, { timeout: 120_000 }, () => {
  let cluster: Cluster, child: ChildProcess, tokens: Tokens, port: number, rssAtStart: number;
  let maxGrowth = MAX_RSS_GROWTH;
  const message = async () => (await once(child, "message") as [number])[0];
  const peakRss = () => child.send("rss") ? message() : Promise.resolve(Infinity);
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`create table t (id int); ${tokenTableSql("postgres")}`);
    const made = await createTokens();
    tokens = made.tokens;
    const config = JSON.stringify(configFor(cluster, { tokens: made.entries }));
    child = fork(fileURLToPath(new URL("served.ts", import.meta.url)), [config], {
      execArgv: ["--max-old-space-size=128"],
    });
    port = await message();
    rssAtStart = await peakRss();
  }, 120_000);
  afterAll(async () => {
    child?.kill();
    await cluster?.stop();
  });
  afterEach(async () => {
    const growth = await peakRss() - rssAtStart;
    if (growth > maxGrowth) throw new Error(`The server's RSS has grown by ${growth} bytes`);
  });

  async function ask(route: Route, as: "read" | "write", statement: string, more: object = {}) {
    const [path, body] = ({
      query: ["query", { statement }],
      lines: ["query", { statement }],
      transaction: ["transaction", {
        statements: [{ statement: "select 1" }, { statement }],
        readOnly: as === "read",
      }],
      sql: ["sql", { query: statement }],
      "sql batch": ["sql", {
        queries: [{ query: "select 1" }, { query: statement, arrayMode: true }],
      }],
    } as const)[route];
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, {
      method: "POST",
      headers: {
        authorization: `Bearer ${tokens[as]}`,
        accept: route === "lines" ? "application/x-ndjson" : "*/*",
      },
      body: JSON.stringify({ ...body, ...more }),
    });
    const text = await response.text();
    const executed = /"executed":"(\w+)"/.exec(text.slice(-1_000))?.[1];
    return { status: response.status, megabytes: Math.round(text.length / 1e6), executed };
  }

  test.each(
    [
      ["bytea", "query", "select repeat('xxxxx', 1000000)::bytea"],
      ["a document of tiny elements", "lines", `select ${documentOf(3_300_000)}`],
      [
        "many such documents",
        "transaction",
        `select ${documentOf(330)} as d from generate_series(1, 9999)`,
      ],
      ["such a document in an array", "query", `select array[${documentOf(3_300_000)}]`],
      ["an array of arrays", "query", "select array_fill(1, array[2500000, 1])"],
      ["an array of texts", "sql", "select array_fill('ab'::text, array[2000000])"],
      ["escapes in an array", "sql batch", `select array[repeat('"', 5000000)]`],
      ["characters of three bytes", "query", "select repeat('€', 10000000)"],
      ["wide rows", "sql batch", `select ${"'ab',".repeat(999)} 1 from generate_series(1, 2000)`],
    ] as const,
  )("10 MB of %s are answered (%s)", async (_, route, statement) => {
    expect(await ask(route, "write", statement)).toEqual({ status: 200, megabytes: 10 });
  });

  test.each([
    [150, "insert into t select generate_series(1, 1500) returning repeat('x', 100000)"],
    [30, "select 1; insert into t select generate_series(1, 1500) returning repeat('x', 20000)"],
  ])("%i MB of a write are answered as NDJSON: %s", async (megabytes, write) => {
    expect(await ask("lines", "write", write)).toEqual({ status: 200, megabytes });
    expect(await cluster.primary.query("delete from t returning id")).toHaveLength(1_500);
  });

  test.each(ROUTES.slice(0, 4))("an endless result is refused (%s)", async (route) => {
    expect(await ask(route, "read", ENDLESS)).toMatchObject({ status: 413 });
    expect(await ask(route, "write", ENDLESS)).toMatchObject({ status: 413 });
  });

  test.each(
    [
      ["one huge value", "query", `select ${HUGE}`],
      ["one huge value", "lines", `select ${HUGE}`],
      ["a text that escapes make too long", "sql", "select repeat(chr(1), 30000000)"],
    ] as const,
  )("%s is refused (%s)", async (_, route, statement) => {
    expect(await ask(route, "read", statement)).toMatchObject({ status: 413 });
  });

  test.each(
    [
      ["query", {}, "yes"],
      ["lines", { idempotent: true }, "yes"],
      ["sql", {}, "yes"],
      ["transaction", {}, "no"],
      ["sql batch", {}, "no"],
      ["query", { idempotencyKey: "a" }, "no"],
      ["transaction", { idempotencyKey: "b" }, "no"],
    ] as const,
  )("a refused write says whether it is committed (%s, %o)", async (route, more, executed) => {
    const write = "insert into t select generate_series(1, 1500) returning repeat('x', 100000)";
    expect(await ask(route, "write", write, more)).toMatchObject({ status: 413, executed });
    const kept = await cluster.primary.query("delete from t returning id");
    expect(kept).toHaveLength(executed === "yes" ? 1_500 : 0);
  });

  test("a result that its idempotency key cannot store is rolled back", async () => {
    const write = `insert into t values (1) returning ${documentOf(3_000_000)}`;
    expect(await ask("query", "write", write, { idempotencyKey: "c" })).toMatchObject({
      status: 400,
      executed: "no",
    });
    expect(await cluster.primary.query("table t")).toEqual([]);
  });

  test("only the last result of a script counts", async () => {
    const script = "select repeat('x', 10000) from generate_series(1, 1100);".repeat(14) +
      "select 1";
    expect(await ask("query", "write", script)).toEqual({ status: 200, megabytes: 0 });
  });

  test("a huge error is truncated, and notices are not kept", async () => {
    const block =
      `do $$ begin for i in 1..300 loop raise notice '%', repeat('xxxxx', 100000); end loop;
      set local log_min_messages = fatal; raise '%', repeat(repeat('x', 1000), 140000); end $$`;
    expect(await ask("query", "write", block)).toEqual({
      status: 400,
      megabytes: 0,
      executed: "no",
    });
  });

  test("a stream goes on when its rows become wide, and ends at a huge one", async () => {
    const statement =
      `select repeat('xxxxxxxxxx', case when n < 700 then 1 when n < 850 then 100000 else 4000000 end)
      from generate_series(1, 100000) n`;
    expect(await ask("lines", "read", statement)).toEqual({
      status: 200,
      megabytes: 150,
      executed: "yes",
    });
  });

  // The last test, because it raises the peak RSS: all ten responses are held at once.
  test("ten results of 20 MB in UTF-16 are answered at once", async () => {
    maxGrowth += 10 * 20_000_000;
    const statement = "select '€' || repeat('xxxxxxxxxx', 1000) from generate_series(1, 1000)";
    const responses = await Promise.all(
      Array.from({ length: 10 }, () => ask("query", "write", statement)),
    );
    for (const one of responses) expect(one).toEqual({ status: 200, megabytes: 10 });
  });
});
