import { describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { vitessError } from "./faults.ts";
import { planetscaleGround } from "./ground.ts";
import { whyNoMysql } from "./mysql.ts";
import { REFUSALS } from "./vttablet.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

describe.skipIf(missing)(`a reserved connection to PlanetScale ${missing ?? ""}`, () => {
  const ground = planetscaleGround(["create table t (id int auto_increment primary key, n int)"]);

  test("is not needed for a write under a lock, which ends with the batch", async () => {
    const connector = planetscale(ground.double.url());
    const endpoints = [{ id: "main", role: "primary", connector }] as const;
    await using db = createHoldfast({ endpoints, alerts: false });
    // The server's pool gets a second connection, to which the release must not go.
    await db.transaction((tx) => tx.query("select 1").then(() => db.query("select 1")));
    await db.batch(["select get_lock('job', 0)", "delete from t where n = 9"]);
    const { rows } = await db.query("select is_used_lock('job') as holder");
    expect(rows).toEqual([{ holder: null }]);
  });

  test("goes on after a write outside a transaction, for which Vitess would wait for a ROLLBACK", async () => {
    const connector = planetscale(ground.double.url());
    const endpoints = [{ id: "main", role: "primary", connector }] as const;
    await using db = createHoldfast({ endpoints, alerts: false });
    await using connection = await db.reserve();
    await connection.query("set @word = 'kept'");
    ground.double.fault({ ...vitessError(REFUSALS.inTransaction, /^delete/), times: 1 });
    await expect(connection.query("delete from t")).rejects.toMatchObject({ executed: "no" });
    expect((await connection.query("select @word as word")).rows).toEqual([{ word: "kept" }]);
  });

  test("keeps variables, the last insert id and a manual transaction between statements", async () => {
    const connector = planetscale(ground.double.url());
    const endpoints = [{ id: "main", role: "primary", connector }] as const;
    await using db = createHoldfast({ endpoints, alerts: false });
    await expect(db.query("set @word = 'lost'")).rejects.toMatchObject({ code: "USAGE" });
    await using connection = await db.reserve();
    const [, inserted, told] = await connection.script(
      "set @word = 'a;b'; insert into t (n) values (1); select @word as word, last_insert_id() as id",
    );
    expect(inserted?.rowsAffected).toBe(1);
    expect(told?.rows).toEqual([{ word: "a;b", id: inserted?.lastInsertId }]);
    await connection.query("begin");
    expect(connection.transactionState).toBe("open");
    await connection.query("delete from t");
    await connection.query("rollback");
    expect(connection.transactionState).toBe("idle");
    expect((await connection.query("select n from t")).rows).toEqual([{ n: 1 }]);
  });
});
