import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`the HTTP API ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  test.each([["deno", ["run", "-A"]], ["bun", []]] as const)(
    "serves queries and enforces scopes and limits on %s",
    async (runtime, how) => {
      const file = fileURLToPath(new URL("elsewhere.ts", import.meta.url));
      const { stdout, stderr } = await run(runtime, [...how, file, cluster.primary.url()]);
      expect(`${stdout}${stdout === "" ? stderr : ""}`.trim())
        .toBe('{"rows":[{"one":1}],"statuses":[403,413,408]}');
    },
  );
});
