/** The connector's contract and a holdfast on it, in every place that has `fetch`: the same is found. */

import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { EdgeVM } from "@edge-runtime/vm";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { type Far, startFar } from "./far.ts";
import { EXPECTED } from "./journey.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const bin = (name: string): string => join(ROOT, "node_modules", ".bin", name);

describe.skipIf(missing)(`remote() in each runtime ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let far: Far;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table journey (s text, n int, primary key (s, n))");
    far = await startFar(cluster);
  });
  afterAll(async () => {
    await far?.close();
    await cluster?.stop();
  });

  async function taskOf(name: string): Promise<string> {
    const nowhere = { url: `http://127.0.0.1:${await freePort()}`, token: "t" };
    return JSON.stringify({ far: far.options(), nowhere, name });
  }

  test.each<[string, string, readonly string[]]>([
    ["Node", process.execPath, []],
    ["Deno", bin("deno"), ["run", "--no-prompt", "--allow-net=127.0.0.1", "--allow-env"]],
    ["Bun", bin("bun"), []],
  ])("works in %s", async (name, program, flags) => {
    const file = join(ROOT, "test/adapters/connectors/remote/process-program.ts");
    const ended = await run(program, [...flags, file, await taskOf(name)]);
    expect(JSON.parse(ended.stdout || JSON.stringify(ended.stderr))).toEqual(EXPECTED);
  });

  test("works in workerd without Node's modules", async () => {
    await using place = await startWorkerd({
      entry: new URL("../../../system/workerd/remote-worker.ts", import.meta.url),
      bindings: { TASK: await taskOf("") },
      nodeCompat: false,
    });
    expect(await (await place.fetch("/one")).json()).toEqual(EXPECTED);
    expect(await (await place.fetch("/two")).json()).toEqual(EXPECTED);
  });

  test("works in Vercel's edge runtime", async () => {
    const { outputFiles: [file] } = await build({
      entryPoints: [fileURLToPath(new URL("edge-program.ts", import.meta.url))],
      bundle: true,
      write: false,
      format: "iife",
      target: "es2022",
      conditions: ["edge-light", "worker", "browser", "import"],
      mainFields: ["module", "main"],
    });
    const meeting: { task: string; told?: Promise<string> } = { task: await taskOf("edge") };
    const place = new EdgeVM({ extend: (context) => Object.assign(context, { meeting }) });
    place.evaluate(file?.text ?? "");
    expect(JSON.parse(await meeting.told ?? "null")).toEqual(EXPECTED);
  });
});
