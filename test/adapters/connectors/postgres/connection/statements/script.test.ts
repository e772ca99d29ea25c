/** What a connection tells whoever keeps a session: scripts with all their answers, its state, notifications. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import driver from "postgres";
import { postgres } from "../../../../../../adapters/connectors/postgres/mod.ts";
import type { Connection, Notification } from "../../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`postgres() ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let connection: Connection;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());
  beforeEach(async () => {
    connection = await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
  });
  afterEach(() => connection.close());

  test("runScript() returns the rows, fields and count of each statement", async () => {
    const answers = await connection.runScript?.(`
      create temp table t (id int, "__proto__" text);
      insert into t values (1, 'a'), (2, 'b'), (3, null);
      select * from t order by id;
      update t set id = id + 10 where id > 1;
      select 'x' as x where false;
      -- nothing but a comment
    `);
    const none = { rows: [], fields: [], rowsAffected: 0 };
    const named = (id: number, text: string | null) =>
      Object.defineProperty({ id }, "__proto__", { value: text, enumerable: true });
    expect(answers).toEqual([
      { ...none, command: "CREATE TABLE" },
      { ...none, rowsAffected: 3, command: "INSERT" },
      {
        rows: [named(1, "a"), named(2, "b"), named(3, null)],
        fields: [{ name: "id", type: 23 }, { name: "__proto__", type: 25 }],
        rowsAffected: 0,
        command: "SELECT",
      },
      { ...none, rowsAffected: 2, command: "UPDATE" },
      { ...none, fields: [{ name: "x", type: 25 }], command: "SELECT" },
    ]);
    const raw = await connection.runScript?.("select 1 as a, null as b; select true", {
      raw: true,
    });
    expect(raw?.map(({ rows }) => rows)).toEqual([[["1", null]], [["t"]]]);
  });

  test("runScript() applies custom types and transforms as run() does", async () => {
    const other = await postgres({
      url: cluster.primary.url(),
      types: { bigint: driver.BigInt },
      transform: driver.camel,
    }).connect({ timeoutMs: 10_000 });
    const text = "select 9007199254740993::int8 as big_one, '{\"in_side\": 1}'::json as a_b";
    const one = await other.run(text, [], { prepare: false });
    expect(one.rows).toEqual([{ bigOne: 9007199254740993n, aB: { inSide: 1 } }]);
    expect(await other.runScript?.(text)).toEqual([one]);
    await other.close();
  });

  test("runScript() rejects with the first error, and the connection stays usable", async () => {
    const failure = await connection.runScript?.("select 1; select 1 / 0; select 2").catch((e) =>
      e
    );
    expect(failure).toMatchObject({ code: "22012", connection: "usable" });
    expect(await connection.runScript?.("select 2 as n")).toMatchObject([{ rows: [{ n: 2 }] }]);
    const text = await connection.runScript?.("select '\0'").catch((e) => e);
    expect(text).toMatchObject({ origin: "client", connection: "usable" });
  });

  test("transactionState follows the server's status, and processId is the backend's PID", async () => {
    const run = (text: string) => connection.run(text, [], { prepare: true });
    expect((await run("select pg_backend_pid() as id")).rows).toEqual([
      { id: connection.processId },
    ]);
    const states = [connection.transactionState];
    for (const text of ["begin", "select 1 / 0", "rollback"]) {
      await run(text).catch(() => {});
      states.push(connection.transactionState);
    }
    expect(states).toEqual(["idle", "open", "failed", "idle"]);
  });

  test("onNotification fires on an idle connection, which stays usable if the handler throws", async () => {
    await connection.run("listen news", [], { prepare: false });
    const heard = new Promise<Notification>((resolve) => {
      connection.onNotification = (notification) => {
        resolve(notification);
        throw new Error("A listener's trouble");
      };
    });
    const other = await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
    await other.run("select pg_notify('news', 'päyload')", [], { prepare: false });
    expect(await heard).toEqual({
      channel: "news",
      payload: "päyload",
      processId: other.processId,
    });
    await other.close();
    expect(connection.usable).toBe(true);
  });
});
