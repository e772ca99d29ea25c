/** One handler, with `findHoldfastError` and `retryLater`, serves every way to the database. */

import { drizzle as drizzleOverPg } from "drizzle-orm/node-postgres";
import { CompiledQuery, type Dialect, Kysely, PostgresDialect } from "kysely";
import { describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Client, Pool } from "../../../adapters/integrations/pg/mod.ts";
import { findHoldfastError, type Holdfast } from "../../../mod.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { ground } from "./pg/ground.ts";

const SCHEMA = `
create table note (fault text primary key);
insert into note values ('duplicate');
create function at_commit() returns trigger language plpgsql as $$ begin
  if new.fault = 'lost' then perform pg_terminate_backend(pg_backend_pid()); end if;
  if new.fault = 'conflict' then raise serialization_failure; end if;
  perform pg_sleep(60);
end $$;
create constraint trigger at_commit after insert on note initially deferred
  for each row execute function at_commit()`;

const TIMEOUT_MS = 3_000;
const poolOf = (db: Holdfast) =>
  new Pool(db, { query_timeout: TIMEOUT_MS, connectionTimeoutMillis: TIMEOUT_MS })
    .on("connect", (client) => client.on("error", () => {})).on("error", () => {});
const inKysely = (dialect: Dialect, text: string) =>
  new Kysely({ dialect }).transaction().execute((tx) => tx.executeQuery(CompiledQuery.raw(text)));

const WAYS: Record<string, (db: Holdfast, text: string) => Promise<unknown>> = {
  "a query": (db, text) => db.query(text),
  "a transaction": (db, text) => db.transaction((tx) => tx.query(text)),
  "a batch": (db, text) => db.batch([text]),
  "Drizzle": (db, text) => drizzle(db).transaction((tx) => tx.execute(text)),
  "Kysely": (db, text) => inKysely(new HoldfastDialect(db), text),
  "pg": (db, text) => poolOf(db).query(text),
  "Drizzle over pg": (db, text) =>
    drizzleOverPg({ client: poolOf(db) }).transaction((tx) => tx.execute(text)),
  "Kysely over pg": (db, text) => inKysely(new PostgresDialect({ pool: poolOf(db) }), text),
};

describe.skipIf(whyNoCluster())("a failed write", () => {
  const at = ground(SCHEMA);

  describe.for(Object.entries(WAYS))("through %s", ([, write]) => {
    async function errorOf(fault: string, change: Partial<URL> = {}) {
      const url = Object.assign(new URL(at.cluster.primary.url()), change);
      const timeout = { queryMs: TIMEOUT_MS, transactionMs: TIMEOUT_MS };
      const db = connect(url, { execution: { timeout }, warnings: false, closeTimeoutMs: 0 });
      onTestFinished(() => db.close());
      const thrown = await write(db, `insert into note values ('${fault}')`).catch((one) => one);
      expect(thrown).toBeInstanceOf(Error);
      return findHoldfastError(thrown);
    }

    test("has retryLater if the server is down, and after a conflict", async () => {
      expect((await errorOf("none", { port: String(await freePort()) }))?.retryLater).toBe(true);
      expect((await errorOf("conflict"))?.retryLater).toBe(true);
    });

    test("has none for a violated constraint or an unknown database", async () => {
      const duplicate = await errorOf("duplicate");
      expect([duplicate?.constraint, duplicate?.retryLater]).toEqual(["note_pkey", false]);
      const refused = await errorOf("none", { pathname: "/other" });
      expect([refused?.sqlState, refused?.retryLater]).toEqual(["3D000", false]);
    });

    // Over pg, an ORM throws the error of its ROLLBACK in place of that of the COMMIT.
    test.for(["lost", "late"])("has none if the answer to its commit is %s", async (fault) => {
      const error = await errorOf(fault);
      expect([error?.executed, error?.retryLater]).toEqual(["unknown", false]);
    });
  });

  test.for([Pool, Client])(
    "a Pool or a Client that has never connected has the same errors (%#)",
    async (Class) => {
      async function errorOf(change: Partial<URL>) {
        const url = Object.assign(new URL(at.cluster.primary.url()), change);
        const own = new Class({ connectionString: url.href });
        onTestFinished(() => own.end());
        return findHoldfastError(await own.connect().catch((one) => one));
      }
      expect((await errorOf({ port: String(await freePort()) }))?.retryLater).toBe(true);
      expect((await errorOf({ pathname: "/other" }))?.retryLater).toBe(false);
    },
  );

  test("a commit that loses its reserved connection is found in the error of the rollback", async () => {
    const connection = await at.holdfast().reserve({ maxDurationMs: TIMEOUT_MS });
    await connection.query("begin; insert into note values ('taken back')");
    const thrown = await connection.query("commit").catch(() => connection.query("rollback"))
      .catch((one) => one);
    const error = findHoldfastError(thrown);
    expect([thrown.code, error?.executed, error?.retryLater]).toEqual(["CLOSED", "unknown", false]);
  });
});
