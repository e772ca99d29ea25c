/**
 * The table of tokens over the years: made once, brought up to date while others use it.
 */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const KEY = { idempotencyKey: "order:1" } as const;
const WRITE = "update counters set n = n + 1";

describe.skipIf(missing)(`db.tokens.prepare() on PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await sql("create table counters (n int not null)");
    await sql("create role clerk login");
    await sql("grant select, insert, update on counters to clerk");
  });
  beforeEach(async () => {
    await sql("drop table if exists holdfast_token");
    await sql("drop schema if exists app cascade");
    await sql("truncate counters");
    await sql("insert into counters values (0)");
  });
  afterAll(() => cluster?.stop());

  const sql = (text: string): Promise<readonly Record<string, unknown>[]> =>
    cluster.primary.query(text);

  function connect(change: (url: URL) => void = () => {}): Holdfast {
    const url = new URL(cluster.primary.url());
    change(url);
    return createHoldfast({ endpoints: [{ id: "a", connector: postgres({ url: url.href }) }] });
  }
  const asClerk = (): Holdfast => connect((url) => void (url.username = "clerk"));

  /** A layout that no release had: without the column and the index that came last. */
  async function makeOlderTable(): Promise<void> {
    await cluster.primary.migrate(
      "create table holdfast_token (id text primary key, print text, outcome text, at timestamptz not null default now())",
    );
    await sql("insert into holdfast_token values ('old', 'transaction', '\"kept\"')");
  }

  const layout = (): Promise<readonly Record<string, unknown>[]> =>
    sql(
      "select column_name, data_type, is_nullable, column_default from information_schema.columns " +
        "where table_name = 'holdfast_token' order by 1",
    );

  test("upgrades an older table and keeps its keys", async () => {
    await using db = connect();
    await db.tokens.prepare();
    const whole = await layout();
    await sql("drop table holdfast_token");
    await makeOlderTable();
    const work = () => db.transaction(async () => "anew", { idempotencyKey: "old" });
    await expect(work()).rejects.toMatchObject({
      code: "AMBIGUOUS_WRITE",
      message: expect.stringContaining("db.tokens.prepare()"),
    });
    await db.tokens.prepare();
    expect(await layout()).toEqual(whole);
    expect(await work()).toBe("kept");
  });

  test("concurrent upgrades succeed while another client writes", async () => {
    await makeOlderTable();
    const all = Array.from({ length: 6 }, () => connect());
    await using writer = connect();
    let isPrepared = false;
    const writing = (async () => {
      for (let n = 0; !isPrepared; n++) {
        await writer.query(WRITE, [], { idempotencyKey: `while:${n}`, timeoutMs: 5_000 });
      }
    })();
    await Promise.all(all.map((db) => db.tokens.prepare()));
    isPrepared = true;
    await writing;
    await Promise.all(all.map((db) => db.close()));
    const [{ columns } = {}] = await sql(
      "select count(*)::int as columns from information_schema.columns where table_name = 'holdfast_token'",
    );
    expect(columns).toBe(5);
  });

  test("concurrent calls that create the table all succeed", async () => {
    for (let turn = 0; turn < 5; turn++) {
      await sql("drop table if exists holdfast_token");
      const all = Array.from({ length: 8 }, () => connect());
      await Promise.all(all.map((db) => db.tokens.prepare()));
      await Promise.all(all.map((db) => db.close()));
    }
    expect(await layout()).toHaveLength(5);
  });

  test("without DDL privileges fails with the SQL to run, and succeeds once the table exists", async () => {
    await using clerk = asClerk();
    const error: unknown = await clerk.tokens.prepare().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "QUERY", sqlState: "42501", executed: "no" });
    const [, script = ""] = /change the schema:\n([^]*)$/.exec((error as Error).message) ?? [];
    await sql(script);
    await sql("grant select, insert, update on holdfast_token to clerk");
    await clerk.tokens.prepare();
    expect(await clerk.query(WRITE, [], KEY)).toMatchObject({ rowsAffected: 1 });
  });

  test("uses an existing table anywhere in the search_path", async () => {
    await using before = connect();
    await before.tokens.prepare();
    await before.query(WRITE, [], KEY);
    await sql("create schema app");
    await using after = connect((url) => {
      url.searchParams.set("options", "-c search_path=app,public");
    });
    await after.tokens.prepare();
    expect(await after.query(WRITE, [], KEY)).toMatchObject({ rowsAffected: 1, recovered: true });
    expect(await sql("select n from counters")).toEqual([{ n: 1 }]);
  });

  test("upgrades the table when exactlyOnce is the client's default", async () => {
    await using db = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: cluster.primary.url() }) }],
      tokens: { exactlyOnce: true },
    });
    await makeOlderTable();
    await db.tokens.prepare();
    expect(await layout()).toHaveLength(5);
  });
});
