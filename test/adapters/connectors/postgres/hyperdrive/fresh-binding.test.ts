/** One Hyperdrive with a cache, one without, and one database: what must be fresh is, whatever the cache keeps. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const nowhere = { connectionString: "postgres://u:p@127.0.0.1:9/postgres?sslmode=disable" };
const OLD = { readPreference: "nearest" } as const;

describe.skipIf(missing)(`postgres({ hyperdrive, fresh }) ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let cached: Double;
  let fresh: Double;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table note (text text)");
  });
  beforeEach(async () => {
    await cluster.primary.query("truncate note");
    cached = await startDouble(cluster.primary.port);
    fresh = await startDouble(cluster.primary.port);
    fresh.cache.enabled = false;
    // It keeps whatever it is asked to read: no sign in the text holds it back.
    cached.cache.keepsAll = true;
    const connector = postgres({ hyperdrive: cached.binding(), fresh: fresh.binding() });
    db = createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector }],
      alerts: false,
      pool: { max: 1 },
    });
  });
  afterEach(async () => {
    await db.close();
    await cached.close();
    await fresh.close();
  });
  afterAll(() => cluster?.stop());

  const count = async (options = {}): Promise<unknown> =>
    (await db.query("select count(*)::int as n from note", [], options)).rows[0]?.["n"];

  test("only a read that tolerates stale data is served from the cache", async () => {
    expect(await count(OLD)).toBe(0);
    await db.query("insert into note values ('x')");
    expect(await count(OLD)).toBe(0);
    expect(cached.cache.hits).toBe(1);
    expect(await count()).toBe(1);
    expect(await count({ readPreference: { mode: "nearest", maxLagMs: 1_000 } })).toBe(1);
    expect(
      await db.transaction(async (tx) => (await tx.query("select text from note")).rows),
    ).toEqual([{ text: "x" }]);
  });

  test("a session reads its own writes", async () => {
    expect(await count(OLD)).toBe(0);
    const session = db.session();
    await session.query("insert into note values ('x')");
    const { rows } = await session.query("select count(*)::int as n from note", [], OLD);
    expect(rows).toEqual([{ n: 1 }]);
  });

  test("a full health check is one statement", async () => {
    await cluster.primary.query("alter database postgres set log_statement = 'all'");
    const connection = await postgres({ hyperdrive: cached.binding(), fresh: fresh.binding() })
      .connect({ timeoutMs: 10_000 });
    await connection.inspect();
    const logged = (): number =>
      cluster.primary.tail(100_000).split(/LOG: +(?:statement(?!: reset all)|execute)/).length;
    const before = logged();
    const known = await connection.inspect(true);
    expect(await connection.rehearse?.(known)).toEqual({ writable: true });
    expect(await connection.measure?.(known)).toHaveProperty("position");
    expect(logged() - before).toBe(1);
    await connection.close();
  });

  test("conflicting options are reported", () => {
    const paths = (options: object): unknown => postgres(options).problems.map(({ path }) => path);
    expect(paths({ hyperdrive: nowhere, fresh: nowhere })).toEqual([]);
    expect(paths({ hyperdrive: nowhere, fresh: nowhere, cached: false })).toEqual(["cached"]);
    expect(paths({ url: "postgres://a/b", fresh: nowhere })).toEqual(["fresh"]);
  });
});
