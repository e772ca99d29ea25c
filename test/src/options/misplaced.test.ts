/** Options in a place or a form in which they would have no effect are refused before anything is sent. */

import { Readable } from "node:stream";
import { describe, expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { copyFrom } from "../../../adapters/integrations/copy/mod.ts";
import { denoKvStore } from "../../../adapters/stores/deno-kv/mod.ts";
import { workersKv } from "../../../adapters/stores/workers-kv/mod.ts";
import { AvailabilitySystemBuilder, createHoldfast, type Holdfast, lazySql } from "../../../mod.ts";
import { AvailabilitySystem } from "../../../src/entries/builder.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const URL = "postgres://app:secret@db.invalid/shop";
const WRITE = "delete from notes";
const ROLE = { role: "acme" };

/** Calls a function as JavaScript may, without the compiler's checks. */
function call(target: object, method: string, ...args: unknown[]): unknown {
  return Reflect.apply(Reflect.get(target, method) as () => unknown, target, args);
}

const entry = { connect, createHoldfast, lazySql, copyFrom, denoKvStore, workersKv };
const write = (db: Pick<Holdfast, "query">) => db.query(WRITE);

test.each<[string, (db: Holdfast) => unknown]>([
  ["options", (db) => call(db, "withSession", write, Promise.resolve(ROLE))],
  ["options", (db) => call(db, "withSession", write, new Map(Object.entries(ROLE)))],
  ["options", (db) => call(db, "transaction", write, Promise.resolve({ readOnly: true }))],
  ["options.readOnly", (db) => call(db, "transaction", write, { readOnly: "false" })],
  ["options.readOnly", (db) => call(db, "reserve", write, { readOnly: "true" })],
  ["options.idempotent", (db) => call(db, "query", WRITE, [], { idempotent: 1 })],
  [
    "options.readPreference.mode",
    (db) => call(db, "query", WRITE, [], { readPreference: { tags: ROLE } }),
  ],
  ["options", (db) => call(db, "reserve", { readOnly: true }, write)],
  ["options", (db) => db.transaction(async (tx) => await call(tx, "savepoint", write, ROLE))],
  ["statements[0].role", (db) => call(db, "batch", [{ text: WRITE, ...ROLE }])],
  ["statements[1].rowMode", (db) => call(db, "batch", [WRITE, { text: WRITE, rowMode: "array" }])],
  ["options", (db) => call(entry, "lazySql", db, ROLE)],
  ["options", (db) => call(db.tokens, "prepare", { table: "other" })],
  ["options.table", (db) => call(db.tokens, "prune", { olderThanMs: 0, table: "other" })],
  ["options.dryRun", (db) => call(db, "failover", "a", "b", { dryRun: true })],
  ["options", (db) => call(new AvailabilitySystem(db), "executeCommand", WRITE, [], ROLE)],
  ["options", (db) => call(new AvailabilitySystem(db), "executeQuery", WRITE, [], ROLE)],
  ["options", () => Reflect.construct(AvailabilitySystemBuilder, [{ requireTenant: "role" }])],
  [
    "options.endpoints",
    () => call(new AvailabilitySystemBuilder(), "withOptions", { endpoints: [] }),
  ],
  ["options", () => call(entry, "connect", URL, Promise.resolve({ requireTenant: "role" }))],
  ["options", () => call(entry, "connect", URL, new globalThis.URL(URL))],
  [
    "options",
    (db) => call(entry, "createHoldfast", db["~options"], { requireTenant: "role" }),
  ],
  ["", () => call(entry, "denoKvStore", Promise.resolve({}))],
  ["prefix", () => call(entry, "workersKv", { get() {} }, { prefix: "shop" })],
])("%s is refused (%#)", async (path, use) => {
  const [a, b] = [scripted({ role: "primary" }), scripted({ role: "replica" })];
  await using db = createHoldfast({
    endpoints: [{ id: "a", connector: a }, { id: "b", connector: b }],
  });
  await expect(Promise.try(use, db)).rejects.toMatchObject({
    code: "OPTION",
    problems: [{ path }],
  });
});

test("a batch's statement may have keys of the application, and lazySql an index", async () => {
  await using db = createHoldfast({ endpoints: [{ id: "a", connector: scripted() }] });
  const migrations = [{ id: 1, name: "empty", text: WRITE, values: undefined }];
  expect(await db.batch(migrations)).toHaveLength(1);
  expect([db].map(lazySql)).toHaveLength(1);
});

describe.skipIf(whyNoCluster())("on a server", { timeout: 60_000 }, () => {
  test("options from a class's getters apply, and a schema beside a table of COPY is refused", async () => {
    await using cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table notes (n int); grant all on notes to public");
    class ClientOptions {
      get requireTenant(): string {
        return "app.tenant";
      }
    }
    class Tenant {
      get settings(): Record<string, string> {
        return { "app.tenant": "acme" };
      }
    }
    await using db = connect(cluster.primary.url(), new ClientOptions());
    await expect(db.query("select 1")).rejects.toThrow("app.tenant");
    await using session = db.session(new Tenant());
    const { rows } = await session.query("select current_setting('app.tenant') as tenant");
    expect(rows).toEqual([{ tenant: "acme" }]);

    const into = { schema: "archive", table: "notes", columns: ["n"] };
    await expect(copyFrom(session, into, Readable.from([{ n: 1 }]))).rejects
      .toThrow("sql.identifier(schema, table)");
    expect(await cluster.primary.query("select n from notes")).toEqual([]);
  });
});
