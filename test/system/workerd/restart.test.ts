/** The README's Worker with one URL while its server restarts. Every isolate is new, and makes one call. */

import { expect, test } from "vitest";
import { deploy, request, SCHEMA } from "../../../bench/restart/workers.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

test.skipIf(whyNoCluster()).each(["holdfast, Durable Object", "holdfast, KV"])(
  "%s: new isolates wait for a stopped server only if an earlier one has reached it",
  async (worker) => {
    await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    const { primary } = cluster;
    await primary.migrate(SCHEMA);
    await using reached = await deploy(worker, primary.url());
    await request(reached);
    // An isolate reports after its response.
    await until(async () => /answered/.test(await (await reached.fetch("/state")).text()), {
      what: "the store to record the server's answer",
    });
    await using neverReached = await deploy(worker, primary.url());
    await primary.stop();

    const waiting = Promise.all([request(reached), request(reached, 1)]).then(() => "ok", String);
    // The server stays off until two later calls in a row have used up their attempts. The second shows that a failure
    // does not make the address count as reached.
    await expect(request(neverReached)).rejects.toThrow(/refused the connection/);
    await expect(request(neverReached, 2)).rejects.toThrow(/refused the connection/);
    await primary.start();

    expect(await waiting).toBe("ok");
    expect(await primary.query("select id::text from visits")).toEqual([{ id: "1" }]);
  },
  120_000,
);
