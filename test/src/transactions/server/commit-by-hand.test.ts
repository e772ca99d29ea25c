/** The COMMIT of a failed transaction on a reserved connection. */

import { beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import dropIn from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type ReservedConnection } from "../../../../mod.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { oneServer } from "../../../system/faults/one-server.ts";

const NOT_COMMITTED = { code: "USAGE", executed: "no" };

async function beginAndFail(run: (text: string) => PromiseLike<unknown>): Promise<void> {
  await run("begin");
  await run("insert into t values (1)");
  await run("savepoint s");
  await run("insert into t values (1)").then(() => expect.unreachable(), () => {});
}

describe.skipIf(whyNoCluster())(`a commit by hand ${whyNoCluster() ?? ""}`, () => {
  const { sql, url, holdfast } = oneServer("create table t (id int primary key)");
  beforeEach(() => sql("truncate t"));
  const stored = async () => (await sql("table t order by id")).map(({ id }) => Number(id));

  test.each(Object.entries<(connection: ReservedConnection) => Promise<unknown>>({
    "commit": (one) => one.query("commit"),
    "END after a comment": (one) => one.execute("/* traced */ END;"),
    "the tag": (one) => one.sql`commit work`,
    "commit and chain": (one) => one.query("commit and chain"),
    "prepare transaction": (one) => one.query("prepare transaction 'p'"),
    "a script that goes on": (one) => one.script("commit; insert into t values (2)"),
  }))("%s rejects after a caught error, and the connection goes on", async (_, commit) => {
    await using connection = await holdfast().reserve();
    await beginAndFail((text) => connection.query(text));
    await expect(commit(connection)).rejects.toMatchObject(NOT_COMMITTED);
    expect(connection.transactionState).toBe("idle");
    await connection.query("insert into t values (3)");
    expect(await stored()).toEqual([3]);
  });

  test("it rejects with a connector that reports no failed state", async () => {
    const own = postgres(url());
    const connect: Connector["connect"] = async (options) =>
      Object.defineProperty(await own.connect(options), "transactionState", { value: undefined });
    await using db = createHoldfast({ endpoints: [{ id: "a", connector: { ...own, connect } }] });
    await using connection = await db.reserve();
    await beginAndFail((text) => connection.query(text));
    await expect(connection.query("commit")).rejects.toMatchObject(NOT_COMMITTED);
  });

  test.each([["rollback", []], ["rollback to s; commit", [1]]])(
    "%s resolves",
    async (end, rows) => {
      await using connection = await holdfast().reserve();
      await beginAndFail((text) => connection.query(text));
      await connection.script(end);
      await connection.query("commit");
      expect(await stored()).toEqual(rows);
    },
  );

  test.each([1, 2])(
    "the postgres.js drop-in with max: %i answers ROLLBACK, as the driver does",
    async (max) => {
      const tag = dropIn(url(), { max }), reserved = await tag.reserve();
      await beginAndFail((text) => reserved.unsafe(text));
      expect((await reserved`commit`).command).toBe("ROLLBACK");
      reserved.release();
      await tag.end();
    },
  );

  test("so does holdfast/pg", async () => {
    const pool = new Pool(holdfast()), client = await pool.connect();
    await beginAndFail((text) => client.query(text));
    expect((await client.query("commit")).command).toBe("ROLLBACK");
    client.release();
    await pool.end();
  });
});
