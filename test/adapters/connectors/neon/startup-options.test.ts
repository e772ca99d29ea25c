/** Settings in a connection string's `options` hold for every statement, by whatever way it goes. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { readStartupOptions } from "../../../../adapters/connectors/neon/startup-options.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.each([
  ["endpoint=ep-a project=p neon_lsn:0/1", [], {}],
  ["-c search_path=app", [["search_path", "app"]], {}],
  ["-csearch_path=a,b --statement-timeout=5s", [["search_path", "a,b"], [
    "statement_timeout",
    "5s",
  ]], {}],
  [String.raw`-c search_path=my\ app,\\x endpoint=ep-a`, [["search_path", "my app,\\x"]], {}],
  [
    "--default-transaction-isolation=serializable -c Default_Transaction_Deferrable=y",
    [],
    { isolation: "serializable", deferrable: true },
  ],
  ["-c app.tenant=7", [["app.tenant", "7"]], {}],
  [
    String
      .raw`-c default_transaction_read_only=on -c default_transaction_isolation=repeatable\ read`,
    [],
    { readOnly: true, isolation: "repeatable read" },
  ],
])("readStartupOptions() parses %s", (options, settings, terms) => {
  expect(readStartupOptions(options)).toEqual({ settings, terms });
});

test.each([
  [true, "on ON 1 t tr tru TRUE y ye yes"],
  [false, "of off 0 f false n no"],
])("readStartupOptions() parses PostgreSQL's spellings of %s", (readOnly, spellings) => {
  for (const value of spellings.split(" ")) {
    const options = readStartupOptions(`-c default_transaction_read_only=${value}`);
    expect({ value, ...options?.terms }).toEqual({ value, readOnly });
  }
});

test.each(["-S 64", "search_path=app", "-c", "-e"])(
  "options=%s is reported as invalid",
  (options) => {
    const url = `postgres://u@ep-a.eu-central-1.aws.neon.tech/x?options=${
      encodeURIComponent(options)
    }`;
    expect(neon(url).problems).toMatchObject([{ path: "url?options" }]);
  },
);

describe.skipIf(missing)(`search_path in options ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  const opened: Holdfast[] = [];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.migrate(`create schema app; create table app.note (text text);
      create table public.note (text text); insert into public.note values ('of another schema')`);
    double = await startDouble(cluster.primary.port);
  });
  afterAll(async () => {
    await Promise.all(opened.map((db) => db.close()));
    await double?.close();
    await cluster?.stop();
  });

  function holdfast(options: string): Holdfast {
    const given = double.options();
    const url = `${given.url}?options=${encodeURIComponent(options)}`;
    const db = createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector: neon({ ...given, url }) }],
      alerts: false,
    });
    opened.push(db);
    return db;
  }

  test("applies to single statements, batches and transactions", async () => {
    const db = holdfast("-c search_path=app");
    await db.query("insert into note values ($1)", ["single"]);
    await db.batch([{ text: "insert into note values ($1)", params: ["batch"] }]);
    await db.transaction((tx) => tx.query("insert into note values ($1)", ["transaction"]));
    const rows = [{ text: "single" }, { text: "batch" }, { text: "transaction" }];
    expect((await db.query("select * from note")).rows).toEqual(rows);
    expect((await db.transaction((tx) => tx.query("select * from note"))).rows).toEqual(rows);
    expect(await cluster.primary.query("select * from public.note")).toHaveLength(1);
  });

  test("a single statement returns the same results and errors as without settings", async () => {
    const db = holdfast("-c search_path=app");
    const inserted = await db.query("insert into note values ('x') returning text as id");
    expect(inserted).toMatchObject({ rows: [{ id: "x" }], rowsAffected: 1, lastInsertId: "x" });
    await expect(db.query("select 1 / 0")).rejects.toMatchObject({ sqlState: "22012" });
    await expect(db.query("selec 1")).rejects.toMatchObject({ sqlState: "42601", position: 1 });
  });

  test("statements that cannot run in a transaction, such as VACUUM, still work", async () => {
    const db = holdfast("-c search_path=app");
    await db.query("create index concurrently on note (text)");
    await db.query("vacuum note");
    expect(await cluster.primary.query("select 1 from pg_indexes where schemaname = 'app'"))
      .toHaveLength(1);
  });

  test.each([
    "-c default_transaction_read_only=on",
    "--default-transaction-read-only=on",
    "-c DEFAULT_Transaction_Read_Only=on",
    "-c default_transaction_read_only=t",
  ])("%s rejects writes in queries, batches and transactions", async (options) => {
    const db = holdfast(options);
    expect((await db.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
    const write = "insert into public.note values ('x')";
    await expect(db.query(write)).rejects.toMatchObject({ sqlState: "25006" });
    await expect(db.batch([write])).rejects.toMatchObject({ sqlState: "25006" });
    await expect(db.transaction((tx) => tx.query(write))).rejects.toMatchObject({
      sqlState: "25006",
    });
  });
});
