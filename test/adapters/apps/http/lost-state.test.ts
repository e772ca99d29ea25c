/** Both the HTTP API and the remote connector reject statements whose session state would be lost. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Far, startFar } from "../../connectors/remote/far.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LOCK = "select pg_try_advisory_lock(1) as mine";

describe.skipIf(missing)(`session state over HTTP ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let far: Far;
  let api: HttpApiFixture;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    far = await startFar(cluster);
    api = await startHttpApi(cluster);
  });
  afterAll(async () => {
    await api?.[Symbol.asyncDispose]();
    await far?.close();
    await cluster?.stop();
  });

  test("a session-level lock gets 400, and a transaction-local setting works", async () => {
    const { status, body } = await api.request("POST /execute", { statement: LOCK }, {
      as: "write",
    });
    expect(status).toBe(400);
    expect(body).toMatchObject({ error: { code: "USAGE", executed: "no" } });
    const statements = [
      { statement: "select set_config('my.word', 'kept', true)" },
      { statement: "select current_setting('my.word') as word" },
    ];
    const together = await api.request("POST /transaction", { statements }, { as: "write" });
    expect(together.body["results"]).toMatchObject([{}, { rows: [{ word: "kept" }] }]);
  });

  test("the remote connector rejects a session-level lock and reserve() without an attempt", async () => {
    const endpoints = [{ id: "far", connector: remote(far.options()) }];
    await using db = createHoldfast({ endpoints, alerts: false });
    await expect(db.query(LOCK)).rejects.toMatchObject({ code: "USAGE", attempts: 0 });
    await expect(db.reserve()).rejects.toMatchObject({ code: "USAGE", attempts: 0 });
  });
});
