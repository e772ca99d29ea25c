import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`a script that forgets to close ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  test.each([["node", []], ["deno", ["run", "-A"]], ["bun", []]] as const)(
    "ends by itself on %s, when its last call has",
    async (runtime, how) => {
      const file = fileURLToPath(new URL("exit-child.ts", import.meta.url));
      const { stdout, stderr } = await run(runtime, [...how, file, cluster.primary.url()]);
      expect(`${stdout}${stderr}`.trim()).toBe("done");
    },
  );
});
