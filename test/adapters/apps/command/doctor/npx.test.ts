/** `npx holdfast doctor` in an empty folder, with packages from a registry of this machine. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../../../../scripts/step.ts";
import { startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startRegistry } from "../../../../package/examples/npm-registry.ts";
import { installPacked } from "../../../../package/packed.ts";

test.skipIf(whyNoCluster() !== undefined)(
  "npx holdfast doctor runs in an empty folder without any other package",
  { timeout: 180_000 },
  async () => {
    using packed = await installPacked([]);
    await using cluster = await startCluster({ replicas: 0 });
    const empty = mkdtempSync(join(tmpdir(), "holdfast-npx-"));
    onTestFinished(() => rmSync(empty, { recursive: true, force: true }));
    const own = join(packed.folder, "node_modules/holdfast");
    await using registry = await startRegistry([own], packed.folder);
    const cache = mkdtempSync(join(empty, "cache-"));
    const npm = ["--yes", "--no-audit", `--registry=${registry.url}`, `--cache=${cache}`];
    const ended = await run("npx", [...npm, "holdfast", "doctor", cluster.primary.url()], empty);
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining("No problems found") });
  },
);
