/** A pool that is made and ended in each request, in all runtimes in which Neon's runs. */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { bundleForEdge, startEdge } from "../../../../support/edge-runtime.ts";
import { startWorkerd } from "../../../../system/workerd/workerd.ts";
import { ground } from "./ground.ts";
import { ANSWER } from "./program.ts";

describe.skipIf(whyNoCluster())(`holdfast/compat/neon-serverless ${whyNoCluster() ?? ""}`, () => {
  const place = ground();
  const order = () =>
    JSON.stringify({ connectionString: place.connectionString, wsProxy: place.wsProxy });

  /** Sends concurrent requests, and then one during a restart. */
  async function answersOf(request: () => Promise<unknown>): Promise<unknown[]> {
    const { cluster: { primary }, double } = place;
    const answers = await Promise.all([request(), request()]);
    await until(() => double.open === 0, { what: "the WebSockets are closed" });
    await primary.stop();
    const retried = double.sockets + 8, waiting = request();
    await until(() => double.sockets > retried, { what: "the retries are used up" });
    await primary.start();
    return [...answers, await waiting];
  }

  test.each([["Node", process.execPath], ["Deno", "deno", "run", "-A"], ["Bun", "bun", "run"]])(
    "a script in %s gets its answers, and exits",
    async (_, command, ...args) => {
      const script = join(import.meta.dirname, "script.ts");
      const { stdout, stderr } = await promisify(execFile)(command, [...args, script, order()], {
        timeout: 100_000,
      });
      expect([JSON.parse(stdout), stderr]).toEqual([ANSWER, ""]);
    },
  );

  test.each([["with", true], ["without", false]])(
    "in workerd %s nodejs_compat",
    async (_, nodeCompat) => {
      await using worker = await startWorkerd({
        entry: new URL("worker.ts", import.meta.url),
        nodeCompat,
      });
      const answers = await answersOf(async () =>
        await (await worker.fetch("/", { method: "POST", body: order() })).json()
      );
      expect(answers).toEqual(Array(3).fill(ANSWER));
      expect(worker.takeLogs()).toEqual([]);
    },
  );

  test("in Vercel's edge runtime, with the default settings", async () => {
    const code = await bundleForEdge(
      `import { program } from "./program.ts";
      self.run = () => program({ connectionString: process.env.URL }).then(JSON.stringify);`,
      import.meta.dirname,
    );
    const edge = startEdge(code, {
      env: { URL: place.connectionString },
      hosts: { "ep-double.local": place.double.port },
    });
    const answers = await answersOf(async () => JSON.parse(await edge.evaluate("run()")));
    expect(answers).toEqual(Array(3).fill(ANSWER));
  });
});
