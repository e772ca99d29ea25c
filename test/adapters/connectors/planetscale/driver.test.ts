/**
 * The double is honest: PlanetScale's own client works against it, in both of its major versions.
 */

import * as v1 from "@planetscale/database";
import * as v2 from "planetscale-database-2";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Double, READER, startDouble } from "./double.ts";
import { cloudflarePage, vitessError } from "./faults.ts";
import { integer, type MysqlPair, startMysql, whyNoMysql } from "./mysql.ts";
import { REFUSALS } from "./vttablet.ts";

/** What both versions take: a complete statement. */
interface Executor {
  execute(query: string): Promise<v2.ExecutedQuery>;
}

const missing = whyNoMysql();
if (missing) console.error(missing);

describe.skipIf(missing)(`@planetscale/database against the double ${missing ?? ""}`, () => {
  let pair: MysqlPair;
  let double: Double;
  beforeAll(async () => {
    pair = await startMysql();
    double = await startDouble(pair);
    await pair.primary.query("create table app.t (id bigint auto_increment primary key, s text)");
  }, 120_000);
  afterAll(async () => {
    await double?.[Symbol.asyncDispose]();
    await pair?.stop();
  });

  describe.each([["1", v1], ["2", v2]])("version %s", (_version, client) => {
    const { DatabaseError, UnknownError } = client;
    const connect: (config: v2.Config) => Pick<v2.Connection, "refresh"> & Executor & {
      transaction(work: (tx: Executor) => Promise<unknown>): Promise<unknown>;
    } = client.connect;

    test("selected values are converted according to their column types", async () => {
      const { rows } = await connect({ url: double.url() }).execute(
        "select 1 as i, 9223372036854775807 as big, 1.50 as d, 'ü' as s, null as n, x'00ff' as b, 1e0 as f",
      );
      expect(rows).toEqual([
        {
          i: integer(1),
          big: "9223372036854775807",
          d: "1.50",
          s: "ü",
          n: null,
          b: new Uint8Array([0, 255]),
          f: 1,
        },
      ]);
    });

    test("an insert returns rowsAffected and insertId", async () => {
      await pair.primary.query("truncate app.t");
      const answer = await connect({ url: double.url() }).execute(
        "insert into t (s) values ('a\\''), ('b')",
      );
      expect(answer).toMatchObject({ rowsAffected: 2, insertId: "1" });
    });

    test("a commit keeps a transaction's rows, and a rollback discards them", async () => {
      const connection = connect({ url: double.url() });
      await connection.transaction((tx) => tx.execute("insert into t (s) values ('kept')"));
      await expect(connection.transaction(async (tx) => {
        await tx.execute("insert into t (s) values ('undone')");
        throw new Error("no");
      })).rejects.toThrow("no");
      const { rows } = await connection.execute("select s from t where s in ('kept', 'undone')");
      expect(rows).toEqual([{ s: "kept" }]);
      expect(double.held).toBe(0);
    });

    test("a syntax error and a wrong password become the client's usual errors", async () => {
      const connection = connect({ url: double.url() });
      const refused = await connection.execute("selec 1").catch((error: unknown) => error);
      expect(refused).toBeInstanceOf(DatabaseError);
      expect((refused as Error).message).toContain("syntax error at position 6 near 'selec'");
      double.fault({ ...cloudflarePage(521), times: 1 });
      expect(await connection.execute("select 1").catch((error: unknown) => error)).toBeInstanceOf(
        UnknownError,
      );
      const stranger = connect({ url: double.url().replace("s3cret", "wrong") });
      await expect(stranger.execute("select 1")).rejects.toThrow("401");
    });

    test("a statement runs in a session from CreateSession", async () => {
      const connection = connect({ url: double.url() });
      await connection.refresh();
      expect((await connection.execute("select 1 as one")).rows)
        .toEqual([{ one: integer(1) }]);
    });

    test("after a change of primary, a session is refused until it sends ROLLBACK", async () => {
      const connection = connect({ url: double.url() });
      await connection.execute("begin");
      double.fault({ ...vitessError(REFUSALS.inTransaction, /^select/), times: 1 });
      await expect(connection.execute("select 1")).rejects.toThrow("VT15001");
      await expect(connection.execute("select 1")).rejects.toThrow("VT09032");
      await connection.execute("rollback");
      await connection.execute("select 1");
    });

    test("a reader's password leads to the replica", async () => {
      await pair.waitCaughtUp();
      const reader = connect({
        host: "x",
        username: READER.user,
        password: READER.password,
        fetch: (_, init) =>
          fetch(`http://127.0.0.1:${double.port}/psdb.v1alpha1.Database/Execute`, init),
      });
      expect((await reader.execute("select @@read_only as ro")).rows).toEqual([{ ro: "1" }]);
      expect((await reader.execute("select count(*) as n from t")).rows).toHaveLength(1);
    });
  });
});
