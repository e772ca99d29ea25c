/** `POST /query` with NDJSON responses, on a real PostgreSQL, on Node and in workerd. */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { tokenTableSql } from "../../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { createTokens, type Tokens } from "../fixture.ts";
import { type HttpApiServer, inWorkerd, onNode } from "../sql/served.ts";
import { configFor } from "../sql/config.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** The server's memory limit while it streams 500 MB. It leaves room for uncollected garbage. */
const MAX_HEAP_BYTES = 200_000_000;
const MILLION = 1_000_000;

type NdjsonLine = Readonly<Record<string, unknown>>;

async function* linesOf(response: Response): AsyncGenerator<string> {
  let rest = "";
  const decoder = new TextDecoder();
  for await (const chunk of response.body as unknown as AsyncIterable<Uint8Array>) {
    const parts = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = parts.pop() ?? "";
    yield* parts;
  }
  if (rest !== "") yield rest;
}

async function allOf(response: Response): Promise<NdjsonLine[]> {
  return (await response.text()).trimEnd().split("\n").map((line) =>
    JSON.parse(line) as NdjsonLine
  );
}

function ndjsonRequest(token: string, body: object): RequestInit {
  const headers = { authorization: `Bearer ${token}`, accept: "application/x-ndjson" };
  return { method: "POST", headers, body: JSON.stringify(body) };
}

/** Counts the other connections that have a running statement or an open transaction. */
const BUSY = `select count(*)::int as n from pg_stat_activity
  where pid <> pg_backend_pid() and backend_type = 'client backend' and state <> 'idle'`;

async function untilIdle(cluster: Cluster): Promise<void> {
  await until(
    async () => {
      const counts = await Promise.all(
        cluster.nodes.map(async (node) => (await node.query<{ n: number }>(BUSY))[0]?.n),
      );
      return counts.every((n) => n === 0);
    },
    { what: "the cursor's transaction to end" },
  );
}

describe.skipIf(missing).each([["Node", onNode], ["workerd", inWorkerd]] as const)(
  `NDJSON results on %s ${missing ?? ""}`,
  (runtime, start) => {
    let cluster: Cluster;
    let served: HttpApiServer;
    let tokens: Tokens;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 1 });
      await cluster.primary.query(`create table t (id int); ${tokenTableSql("postgres")}`);
      const made = await createTokens();
      tokens = made.tokens;
      served = await start(configFor(cluster, { tokens: made.entries }));
    });
    afterAll(async () => {
      await served?.[Symbol.asyncDispose]();
      await cluster?.stop();
    });

    test.each(["read", "write"] as const)(
      "a %s token gets a line with the fields, a line per row and a final line",
      async (as) => {
        const statement = "select n, n::numeric / 4 as q from generate_series(1, $1::int) n";
        const response = await served.request(
          "/query",
          ndjsonRequest(tokens[as], { statement, params: [2500] }),
        );
        expect(response.headers.get("content-type")).toBe("application/x-ndjson");
        const lines = await allOf(response);
        expect(lines[0]).toEqual({ fields: [{ name: "n", type: 23 }, { name: "q", type: 1700 }] });
        expect(lines.slice(1, -1).map(({ n }) => n))
          .toEqual(Array.from({ length: 2500 }, (_, i) => i + 1));
        expect(lines.at(-1)).toEqual({ done: true, rows: 2500, servedBy: expect.any(String) });
        const raw = await served.request(
          "/query",
          ndjsonRequest(tokens[as], { statement, params: ["1"], raw: true }),
        );
        expect((await allOf(raw))[1]).toEqual(["1", "0.25000000000000000000"]);
        const none = await served.request(
          "/query",
          ndjsonRequest(tokens[as], { statement, params: [0] }),
        );
        expect(await allOf(none)).toHaveLength(2);
      },
    );

    test("INSERT and SHOW are also returned as NDJSON", async () => {
      const insert = { statement: "insert into t values (1), (2) returning id" };
      const lines = await allOf(
        await served.request("/query", ndjsonRequest(tokens.write, insert)),
      );
      expect(lines.slice(1)).toEqual([{ id: 1 }, { id: 2 }, expect.objectContaining({ rows: 2 })]);
      const show = ndjsonRequest(tokens.read, { statement: "show transaction_read_only" });
      expect((await allOf(await served.request("/query", show)))[1])
        .toEqual({ transaction_read_only: "on" });
    });

    test("a failure before the first row gets an ordinary error response", async () => {
      const wrong = await served.request(
        "/query",
        ndjsonRequest(tokens.write, { statement: "select * fro t" }),
      );
      expect(wrong.status).toBe(400);
      expect(await wrong.json()).toMatchObject({ error: { database: { position: 10 } } });
      const writes = { statement: "insert into t values (3)" };
      expect((await served.request("/query", ndjsonRequest(tokens.read, writes))).status).toBe(403);
    });

    test("a failure in mid-stream ends with an error line, and no row is repeated", async () => {
      const statement = "select 1 / (3000 - n) as q, n from generate_series(1, 5000) n";
      const lines = await allOf(
        await served.request("/query", ndjsonRequest(tokens.read, { statement })),
      );
      expect(lines.at(-1)).toMatchObject({ error: { code: "QUERY", database: { code: "22012" } } });
      const rows = lines.slice(1, -1).map(({ n }) => n);
      expect(rows.length).toBeGreaterThan(0);
      expect(rows).toEqual(rows.map((_, i) => i + 1));
    });

    test("a disconnect ends the cursor's transaction, between fetches and (on Node) during a fetch", async () => {
      const statements = ["select generate_series(1, 100000000) as n"];
      // workerd detects a disconnect only when it writes.
      if (runtime === "Node") {
        statements.push(
          "select n, case when n > 500 then pg_sleep(600) end from generate_series(1, 1000) n",
        );
      }
      for (const statement of statements) {
        const response = await fetch(
          `${served.url}/query`,
          ndjsonRequest(tokens.write, { statement }),
        );
        const lines = linesOf(response);
        await lines.next();
        await lines.return(undefined);
        await response.body?.cancel().catch(() => {});
        await expect(untilIdle(cluster)).resolves.toBeUndefined();
      }
    });
  },
);

describe.skipIf(missing)(`a million rows as NDJSON ${missing ?? ""}`, () => {
  let process: ChildProcess | undefined;
  afterAll(() => void process?.kill());

  test(
    "the server streams 500 MB with less than 200 MB of memory",
    { timeout: 300_000 },
    async () => {
      await using cluster = await startCluster({ replicas: 0 });
      const { tokens, entries } = await createTokens();
      const terms = JSON.stringify(configFor(cluster, { tokens: entries }));
      const child = fork(fileURLToPath(new URL("served.ts", import.meta.url)), [terms], {
        execArgv: ["--expose-gc"],
      });
      process = child;
      const [{ port }] = await once(child, "message") as [{ readonly port: number }];
      const heap = async (): Promise<number> => {
        const reply = once(child, "message");
        child.send("heap");
        const [{ heap: bytes }] = await reply as [{ readonly heap: number }];
        return bytes;
      };
      // About 500 MB in total.
      const statement = `select generate_series(1, ${MILLION}) as n, repeat('x', 480) as pad`;
      const response = await fetch(
        `http://127.0.0.1:${port}/query`,
        ndjsonRequest(tokens.read, { statement }),
      );
      const heaps: number[] = [];
      let count = 0;
      let last = "";
      for await (const line of linesOf(response)) {
        if (++count % 100_000 === 5_000) heaps.push(await heap());
        last = line;
      }
      expect(JSON.parse(last)).toMatchObject({ done: true, rows: MILLION });
      expect(count).toBe(MILLION + 2);
      expect(heaps).toHaveLength(10);
      expect(Math.max(...heaps)).toBeLessThan(MAX_HEAP_BYTES);
    },
  );
});
