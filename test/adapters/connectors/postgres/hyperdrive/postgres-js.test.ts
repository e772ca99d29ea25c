/** The connector over postgres.js has the guards of Hyperdrive too. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { connect } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const COUNT = "select count(*)::int as n from note";
const ADD = "insert into note default values";

describe.skipIf(missing)(`postgresJs() behind Hyperdrive ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table note (id serial)");
  });
  afterAll(() => cluster?.stop());

  function connectTo(double: Double): ReturnType<typeof connect> {
    const binding = { ...double.binding(), connect() {} };
    return connect(postgresJs(binding, { cached: true }));
  }

  test("only a read that tolerates stale data is served from the cache", async () => {
    await using double = await startDouble(cluster.primary.port);
    await using db = connectTo(double);
    const count = async (options = {}): Promise<number> =>
      Number((await db.query(COUNT, [], options)).rows[0]?.["n"]);
    const old = { readPreference: "nearest" };
    const before = await count();
    expect(await count(old)).toBe(before);
    await db.query(ADD);
    expect([await count(old), await count()]).toEqual([before, before + 1]);
  });

  test("a write that gets an internal Hyperdrive error has an unknown outcome", async () => {
    await using double = await startDouble(cluster.primary.port);
    await using db = connectTo(double);
    await db.query(COUNT);
    double.fault = { kind: "answer", when: "after", message: "Internal error." };
    await expect(db.query(ADD)).rejects.toMatchObject({ executed: "unknown" });
  });

  test("{ connectionString } is accepted as a URL", async () => {
    await using db = connect(postgresJs({ connectionString: cluster.primary.url() }));
    expect((await db.query(COUNT)).rows).toHaveLength(1);
  });
});
