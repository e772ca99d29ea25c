import { SpanStatusCode } from "@opentelemetry/api";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { toOpenTelemetry } from "../../../adapters/telemetry/opentelemetry/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { startRecording, treeOf } from "./recording.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`spans over a real cluster ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, user: "app", database: "shop" });
    await cluster.primary.query("create table t (a int)");
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());

  test("a read whose replica is killed has spans for the failed and the successful attempt", async () => {
    const told = startRecording();
    const [primary, replica] = cluster.nodes;
    await using db = createHoldfast({
      endpoints: [
        { id: "a", role: "primary", connector: postgres(primary?.url() ?? "") },
        { id: "b", role: "replica", connector: postgres(replica?.url() ?? "") },
      ],
      readPreference: "replicaPreferred",
      tracer: toOpenTelemetry(told),
    });
    await db.query("select a from t");
    const running = db.query("select pg_sleep(case when pg_is_in_recovery() then 60 else 0 end)");
    await until(async () => {
      const busy = await replica?.query(
        "select 1 from pg_stat_activity where state = 'active' and query like 'select pg_sleep%'",
      );
      return busy?.length === 1;
    }, { what: "the read to run on the replica" });
    await replica?.kill();
    const { servedBy, attempts } = await running;
    expect([servedBy, attempts]).toEqual(["a", 2]);
    const spans = told.spans();
    expect(treeOf(spans)).toContain("select\n  attempt\n  attempt");
    expect(spans.find(({ name }) => name === "attempt")).toMatchObject({
      status: { code: SpanStatusCode.ERROR },
      attributes: { "holdfast.endpoint": "b", "holdfast.attempt": 1 },
    });
  });
});
