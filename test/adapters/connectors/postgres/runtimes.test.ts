import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`the driver in each runtime ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  describe.each([["node", []], ["deno", ["run", "-A"]], ["bun", []]] as const)(
    "%s",
    (runtime, how) => {
      test.each([["a script without close() exits after its last call", "exit-child.ts"], [
        "the values of a large result stay intact when read buffers are reused",
        "large-results-child.ts",
      ]])("%s", async (_, script) => {
        const file = fileURLToPath(new URL(script, import.meta.url));
        const { stdout, stderr } = await run(runtime, [...how, file, cluster.primary.url()]);
        expect(`${stdout}${stderr}`.trim()).toBe("done");
      });
    },
  );
});
