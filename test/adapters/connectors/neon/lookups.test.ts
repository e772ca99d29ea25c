/** The requests in which the connector learns the session's time zone and the types of parameters. */

import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import type * as Neon from "../../../../adapters/connectors/neon/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const AT = new Date("2026-03-01T12:00:00Z");

describe.skipIf(whyNoCluster())("holdfast/neon", () => {
  let cluster: Cluster;
  let double: Double;
  /** Of a process that has made no call yet. */
  let connect: typeof Neon.connect;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
  });
  beforeEach(async () => {
    vi.resetModules();
    ({ connect } = await import("../../../../adapters/connectors/neon/mod.ts"));
    await double.close();
    await cluster.primary.query(`alter role all set timezone = 'GMT'; drop table if exists t;
      create table t (at timestamp, doc jsonb, tags text[]); grant all on t to public`);
    double = await startDouble(cluster.primary.port);
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  /** The number of HTTP requests of each call, on a new client. */
  async function requests(calls: ((db: Holdfast) => PromiseLike<unknown>)[], options = {}) {
    await using db = connect({ ...double.options(), ...options });
    const counts = [];
    for (const call of calls) {
      const before = double.bodies.length;
      await call(db);
      counts.push(double.bodies.length - before);
    }
    return counts;
  }
  const writeDate = (db: Holdfast) => db.sql`insert into t (at) values (${AT})`;
  const readTimestamp = (db: Holdfast) => db.sql`select at from t`;
  const stored = async (
    column: string,
  ) => (await cluster.primary.query(`select ${column}::text as text from t`));

  test("writes a Date in one request if the session is in UTC", async () => {
    expect(await requests([writeDate, writeDate, readTimestamp])).toEqual([1, 1, 1]);
  });

  test("asks for the zone after a timestamp, and a later client checks it with that statement", async () => {
    expect(await requests([readTimestamp, readTimestamp])).toEqual([2, 1]);
    expect(await requests([readTimestamp]), "a second client").toEqual([1]);
  });

  test("does not ask if the option or the URL names the zone", async () => {
    const url = `${double.options().url}?options=-ctimezone%3DUTC`;
    for (const options of [{ timestamp: "utc" }, { url }]) {
      expect(await requests([readTimestamp], options)).toEqual([1]);
    }
  });

  test("sends a write again if it has assumed another zone, and stores it once", async () => {
    await cluster.primary.query("alter role all set timezone = 'Asia/Tokyo'");
    expect(await requests([writeDate, writeDate])).toEqual([3, 1]);
    expect(await requests([writeDate]), "a second client").toEqual([1]);
    expect(await stored("at")).toEqual(Array(3).fill({ text: "2026-03-01 21:00:00" }));
  });

  test("takes no error of the statement for that of its check", async () => {
    await using db = connect(double.options());
    await expect(db.sql`select ${AT}::timestamp, 1 / ${0}::int`).rejects.toMatchObject({
      sqlState: "22012",
    });
    expect(double.bodies.filter((body) => body.includes("::timestamp"))).toHaveLength(1);
    await writeDate(db);
    expect(await stored("at")).toEqual([{ text: "2026-03-01 12:00:00" }]);
  });

  test("does not repeat a write whose zone cannot be read afterwards", async () => {
    const failing: typeof fetch = (url, init) =>
      JSON.stringify(init?.body).includes("current_setting('TimeZone')")
        ? Promise.reject(Object.assign(new Error("refused"), { code: "ECONNREFUSED" }))
        : fetch(url, init);
    await using db = connect({ ...double.options(), fetch: failing });
    const error = await db.sql`insert into t (at) values (now()) returning at`.catch((thrown) =>
      thrown
    );
    expect(error).toMatchObject({ message: expect.stringContaining("The statement has run") });
    expect(error).not.toMatchObject({ executed: "no" });
    expect(await stored("at")).toHaveLength(1);
  });

  test("asks for types only for a list whose text could be wrong, and once", async () => {
    const insert = (column: string, list: unknown[]) => (db: Holdfast) =>
      db.query(`insert into t (${column}) values ($1)`, [list]);
    expect(await requests([(db) => db.sql`select 1 = any(${[]}), ${[]}::text[], ${[]}::jsonb`]))
      .toEqual([1]);
    expect(await requests([insert("tags", ["a"]), insert("tags", []), insert("tags", [])])).toEqual(
      [1, 2, 1],
    );
    expect(await requests([insert("doc", ["a"]), insert("doc", ["a"]), insert("doc", [])])).toEqual(
      [3, 1, 1],
    );
  });

  test("keeps an empty list a list after its column has become JSON", async () => {
    await using db = connect(double.options());
    const insert = () => db.sql`insert into t (tags) values (${[]}) returning tags::text`;
    await insert();
    await cluster.primary.query("alter table t alter tags type jsonb using to_jsonb(tags)");
    expect((await insert()).rows).toEqual([{ tags: "[]" }]);
  });

  test("reports a statement's own error from the lookup of its types", async () => {
    await using db = connect(double.options());
    const text = "insert into t (missing) values ($1)";
    for (
      const call of [() => db.query(text, [[]]), () => db.transaction((tx) => tx.query(text, [[]]))]
    ) {
      await expect(call()).rejects.toMatchObject({
        sqlState: "42703",
        executed: "no",
        position: 16,
      });
    }
  });
});
