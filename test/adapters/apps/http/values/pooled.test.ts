/** The values of an HTTP API over `pooled()`, in workerd. */

import { expect, onTestFinished, test } from "vitest";
import { startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startWorkerd } from "../../../../system/workerd/workerd.ts";

test.skipIf(whyNoCluster())("bytes and microseconds pass a pool object unchanged", async () => {
  const cluster = await startCluster({ replicas: 0 });
  onTestFinished(() => cluster.stop());
  const place = await startWorkerd({
    entry: new URL("../../../../system/workerd/pool-http-worker.ts", import.meta.url),
    objects: ["HoldfastPool"],
    bindings: { DATABASE_URL: cluster.primary.url() },
  });
  onTestFinished(() => place.dispose());
  const row = { data: "\\x00ff", at: "2026-01-01T10:00:00.000001Z" };
  const body = JSON.stringify({
    statement: "select $1::bytea as data, $2::timestamptz as at, to_json(1 / 3.0) as third",
    params: Object.values(row),
  });
  // A repeated statement is prepared.
  for (let run = 0; run < 4; run++) {
    const headers = { "content-type": "application/json" };
    const response = await place.fetch("/query", { method: "POST", headers, body });
    expect(await response.json()).toMatchObject({ rows: [row] });
  }
}, 120_000);
