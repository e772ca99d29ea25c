/** The requests that reach Hyperdrive. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { connect, postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../../../src/holdfast.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";
import { type Recorder, startRecorder } from "./recorder.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const ADD = "insert into item (n, doc) values ($1, $2) returning id, doc";

describe.skipIf(missing)(`round trips ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  let recorder: Recorder;
  const sent = () => recorder.requests.splice(0);
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
    await double.warm(2);
    recorder = await startRecorder(double.connectionString);
  });
  beforeEach(async () => {
    await cluster.primary.migrate(`drop table if exists item;
      create table item (id serial, n int unique, name text, doc jsonb, at timestamptz, data bytea)`);
    sent();
  });
  afterAll(async () => {
    recorder?.[Symbol.dispose]();
    await double?.close();
    await cluster?.stop();
  });

  test("a direct login sends one statement", async () => {
    using direct = await startRecorder(cluster.primary.url());
    const connection = await postgres(direct.url).connect({ timeoutMs: 20_000 });
    expect([direct.requests, connection.isPooled]).toEqual([["PBCDEDS"], false]);
    await connection.close();
  });

  describe.each([false, true])("through Hyperdrive with cached: %s", (cached) => {
    const client = () => connect({ hyperdrive: { connectionString: recorder.url }, cached });
    beforeAll(() => void (double.cache.enabled = cached));

    test("a first read is its only request", async () => {
      const connector = postgres({ hyperdrive: { connectionString: recorder.url }, cached });
      const connection = await connector.connect({ timeoutMs: 20_000 });
      await connection.run("select from item where n = any($1) and doc @> $2 and name = $3", [[1], {
        a: 1,
      }, "12"], { prepare: true, safety: "read" });
      await connection.close();
      expect(sent()).toEqual(["PDBES"]);
    });

    test("a transaction of three takes five requests, with savepoints only for new texts", async () => {
      await using db = client();
      const known = ["PDBES", "PDBES", "PDBES"];
      for (const requests of [["PBEPDBES", "PBEPBEPDBES", "PBEPBEPDBES"], known, known]) {
        await db.transaction(async (tx) => {
          await tx.query(ADD, [1, { a: 1 }]);
          await tx.query("update item set name = $1, at = $2, data = $3", [
            "a",
            new Date(),
            Uint8Array.of(255),
          ]);
          await tx.query("delete from item where n = any($1)", [[1, 2]]);
        });
        expect(sent().slice(1, -1)).toEqual(requests);
      }
    });

    test("a write outside a transaction is explained only while its text is new", async () => {
      await using db = client();
      expect((await db.query(ADD, [1, []])).rows).toEqual([{ id: 1, doc: [] }]);
      expect(sent()).toEqual(["PDBES", "PDBES"]);
      expect((await db.query(ADD, [2, []])).rows).toEqual([{ id: 2, doc: [] }]);
      expect(sent()).toEqual(["PDBES"]);
    });

    test.each([["a"], ["12"], [[]], [[1]]])("%j for JSON is inserted once", async (doc) => {
      await using db = client();
      const { rows } = await db.transaction((tx) => tx.query(ADD, [1, doc]));
      expect(rows).toEqual([{ id: 1, doc }]);
    });

    test("a statement's own error is not tried again, and its savepoint can be rolled back", async () => {
      await using db = client();
      const { rows } = await db.transaction(async (tx) => {
        await tx.query(ADD, [1, {}]);
        await expect(tx.savepoint((inner) => inner.query("insert into item (n) values ($1)", [1])))
          .rejects.toMatchObject({ sqlState: "23505" });
        return await tx.query(ADD, [2, {}]);
      });
      expect(rows).toEqual([{ id: 3, doc: {} }]);
    });

    test.each([
      ["select pg_export_snapshot()", [], 4],
      ["select 1; select pg_export_snapshot()", [], 5],
      ["select pg_export_snapshot(), $1::int", [1], 6],
    ])("%s works after a new text", async (text, params, requests) => {
      await using db = client();
      await db.transaction(async (tx) => {
        await tx.query(ADD, [1, {}]);
        expect((await tx.query(text, params)).rows).toHaveLength(1);
      });
      expect(sent()).toHaveLength(requests);
      expect(await cluster.primary.query("select n from item")).toHaveLength(1);
    });

    test("the caller's savepoints keep their meaning between new texts", async () => {
      await using db = client();
      const { rows } = await db.transaction(async (tx) => {
        const commands = ["savepoint a", "rollback to a", "/* again */ rollback to a", "release a"];
        for (const [n, command] of commands.entries()) {
          await tx.query(`insert into item as i${n} (n) values ($1)`, [n]);
          await tx.query(command);
        }
        return await tx.query("select n, pg_export_snapshot() from item order by n");
      });
      expect(rows).toMatchObject([{ n: 0 }, { n: 3 }]);
    });

    test("a transaction that a new text makes read-only stays so", async () => {
      await using db = client();
      await expect(db.transaction(async (tx) => {
        await tx.query("select set_config($1, $2, true)", ["transaction_read_only", "on"]);
        return (await tx.query("show transaction_read_only")).rows;
      })).resolves.toEqual([{ transaction_read_only: "on" }]);
    });

    test("a long transaction has a limited number of subtransactions", async () => {
      await using db = client();
      await db.transaction(async (tx) => {
        for (let n = 0; n < 40; n++) await tx.query(ADD, [n, "12"]);
      });
      expect(await cluster.primary.query("select distinct xmin::text from item")).toHaveLength(17);
    });

    test("an error's position is that in the caller's text", async () => {
      await using db = client();
      await expect(db.query("delete from nothing where n = $1", [1])).rejects.toMatchObject({
        position: 13,
      });
    });

    describe("after a migration by another process", () => {
      const add = (db: Holdfast, name: string) =>
        db.transaction((tx) =>
          tx.query("insert into item (name) values ($1) returning name", [name])
        );

      test("an ordinary string fits the new type", async () => {
        await using db = client();
        const name = crypto.randomUUID();
        await add(db, name);
        await cluster.primary.query("alter table item alter name type uuid using null");
        expect((await add(db, name)).rows).toEqual([{ name }]);
      });

      test("an ambiguous string fails once instead of changing", async () => {
        await using db = client();
        await add(db, "12");
        await cluster.primary.query("alter table item alter name type jsonb using null");
        await expect(add(db, "12")).rejects.toMatchObject({ name: "ConflictError" });
        expect((await add(db, "12")).rows).toEqual([{ name: "12" }]);
      });
    });

    test("a first write is not executed while the database is down", async () => {
      await using db = client();
      double.fault = {
        kind: "answer",
        when: "before",
        message: "Server connection attempt failed: connection_refused",
      };
      const write = db.query("insert into item default values", [], { timeoutMs: 3_000 });
      await expect(write.finally(() => double.fault = { kind: "none" })).rejects.toMatchObject({
        executed: "no",
      });
    });
  });
});
