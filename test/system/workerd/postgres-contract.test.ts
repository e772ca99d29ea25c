import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { casesOf, play } from "./contract-cases.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const entry = new URL("contract-worker.ts", import.meta.url);
const options = { entry, objects: ["Contractor"] };

describe.skipIf(missing)(
  `postgres() in workerd meets the connector contract ${missing ?? ""}`,
  async () => {
    const cases = await casesOf({
      ...options,
      bindings: { DATABASE_URL: "postgres://nobody@127.0.0.1:9/none" },
    });
    let cluster: Cluster;
    let place: Workerd;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
      place = await startWorkerd({ ...options, bindings: { DATABASE_URL: cluster.primary.url() } });
    });
    afterAll(async () => {
      await place?.dispose();
      await cluster?.stop();
    });

    describe.each([["a request", "/run/"], ["a Durable Object", "/object/run/"]])(
      "in %s",
      (_where, path) => {
        test.each(cases)("%s", async (_title, told) => {
          await expect(play(place, path, told)).resolves.toBeUndefined();
        });
      },
    );
  },
);
