/** What an application has ended is garbage-collected, while the client that served it stays open. */

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { ground } from "../../adapters/integrations/pg/ground.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { bundle } from "../workerd/bundle.ts";
import { startWorkerd } from "../workerd/workerd.ts";
import { CONTROL } from "./watcher.ts";

describe.skipIf(whyNoCluster())("what has ended is collected", () => {
  const on = ground("create table numbers (n int)");
  let double: Double;
  beforeAll(async () => {
    double = await startDouble(on.cluster.primary.port);
  });
  afterAll(() => double?.close());
  const urls = async () => ({
    primary: on.cluster.primary.url(),
    replica: on.cluster.replicas[0]!.url(),
    refusing: `postgres://app@127.0.0.1:${await freePort()}/app`,
    neon: double.options(),
  });

  test.for<[string, string, string[]]>([
    ["Node 26", process.execPath, ["--expose-gc"]],
    ["Bun", "bun", ["run"]],
  ])("in %s", async ([, command, args]) => {
    // The folder is where the packages can be found.
    const folder = mkdtempSync(join(ROOT, "node_modules/.memory-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const script = join(folder, "process.mjs"), entry = new URL("process.ts", import.meta.url);
    const forNode = { platform: "node", packages: "external" } as const;
    writeFileSync(script, await bundle(entry, {}, { ...forNode, conditions: [], plugins: [] }));
    const run = promisify(execFile)(command, [...args, script, JSON.stringify(await urls())]);
    const { reachable } = JSON.parse((await run).stdout);
    expect(reachable).toEqual([CONTROL]);
  });

  test("in workerd, also the work of a request that ends before it", async () => {
    await using place = await startWorkerd({
      entry: new URL("memory-worker.ts", import.meta.url),
      objects: ["Room"],
      bindings: { URLS: await urls() },
      exposeGc: true,
    });
    const ask = async (path: string) => await (await place.fetch(encodeURI(path))).json();
    const { cases, abandoned } = await ask("/names");
    const paths = [
      ...abandoned.map((name: string) => `/abandon/${name}`),
      ...cases.flatMap((name: string) => [`/request/${name}`, `/object/${name}`]),
    ];
    for (const path of paths) expect([path, await ask(path)]).toEqual([path, "done"]);
    await expect.poll(() => ask("/collect"), { timeout: 90_000, interval: 1_000 })
      .toEqual({ reachable: [CONTROL], running: 0, inFlight: 0 });
  }, 240_000);
});
