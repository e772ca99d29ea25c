/** The application's `transform` and `types` do not change the answers to holdfast's own statements. */

import driver from "postgres";
import { beforeEach, describe, expect, test } from "vitest";
import { postgres, type PostgresOptions } from "../../../adapters/connectors/postgres/mod.ts";
import { failoverGrants, whyNoCluster } from "../../support/cluster/mod.ts";
import { oneServer } from "./one-server.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const WRITE = "update counters set n = n + 1";
const wrapped = (text: string) => ({ text });

const WAYS: readonly (readonly [string, Omit<PostgresOptions, "url">])[] = [
  ["pascal", { transform: driver.pascal }],
  ["kebab", { transform: driver.kebab }],
  ["one name for all columns", { transform: { column: () => "same" } }],
  ["a value function", { transform: { value: (value: unknown) => `${String(value)}0` } }],
  ["a row function", { transform: { row: (row: unknown) => ({ row }) } }],
  ["own types", {
    types: { all: { to: 25, from: [16, 19, 23, 25], serialize: String, parse: wrapped } },
  }],
];

describe.skipIf(missing)(`internal statements ${missing ?? ""}`, () => {
  const { sql, holdfast } = oneServer("create table counters (n int)");
  beforeEach(async () => {
    await sql("drop table if exists holdfast_token");
    await sql("truncate counters");
    await sql("insert into counters values (0), (0)");
  });
  const sum = async () => Number((await sql("select sum(n) as n from counters"))[0]?.["n"]);

  test.each(WAYS)("idempotency keys work with %s", async (_, options) => {
    const db = holdfast(options);
    await db.tokens.prepare();
    await db.tokens.prepare();
    const all = async () => [
      (await db.query(WRITE, [], { idempotencyKey: "plain" })).rowsAffected,
      (await db.query(`${WRITE} returning n`, [], { idempotencyKey: "rows" })).rows,
      (await db.batch([WRITE], { idempotencyKey: "batch" }))[0]?.rowsAffected,
      await db.transaction((tx) => tx.query(WRITE).then(() => "done"), { idempotencyKey: "tx" }),
    ];
    const first = await all();
    expect(first).toEqual([2, expect.any(Array), 2, "done"]);
    expect(await all()).toEqual(first);
    expect(await sum()).toBe(8);
    await expect(db.query(`${WRITE} + 1`, [], { idempotencyKey: "plain" }))
      .rejects.toMatchObject({ code: "KEY_REUSED" });
    expect(await db.tokens.outcome("tx")).toBe("committed");
    expect(await db.tokens.prune({ olderThanMs: 0 })).toBe(4);
  });

  test("an idempotency key is found even if a custom text serializer changed it", async () => {
    const serialize = (text: string) => `<${text}`;
    const db = holdfast({
      types: {
        text: { to: 25, from: [25], serialize, parse: (text: string) => text.replace(/^</, "") },
      },
    });
    await db.tokens.prepare();
    for (let i = 0; i < 2; i++) {
      expect(await db.query(WRITE, [], { idempotencyKey: "k" })).toMatchObject({ rowsAffected: 2 });
    }
    expect(await sum()).toBe(2);
  });
});

describe.skipIf(missing)(
  `internal statements with the failover grants ${missing ?? ""}`,
  () => {
    const { url } = oneServer("", failoverGrants());

    test.each(WAYS)(
      "health check, WAL position and failover queries work with %s",
      async (_, options) => {
        const connection = await postgres({ ...options, url: url() }).connect({
          timeoutMs: 30_000,
        });
        try {
          expect(await connection.inspect?.()).toMatchObject({ role: "primary", generation: 1 });
          expect(await connection.measure?.()).toHaveProperty("connectionsMax");
          expect(await connection.rehearse?.()).toEqual({ writable: true });
          expect(await connection.place?.()).toMatchObject({ role: "primary", timeline: 1 });
          expect(await connection.replication?.view()).toMatchObject({
            role: "primary",
            timeline: 1,
          });
          expect(await connection.replication?.lock()).toBe(true);
        } finally {
          await connection.close();
        }
      },
    );
  },
);
