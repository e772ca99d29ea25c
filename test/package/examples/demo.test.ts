import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { ROOT, run } from "../../../scripts/step.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { IS_SHORT } from "../../support/short.ts";

const demo = (...args: string[]) => run("npm", ["run", "-s", "demo", "--", ...args]);

describe("the demo's command line", () => {
  test("exits 2 on a wrong option, with a message and nothing on standard output", async () => {
    expect(await demo("--seconds", "1", "--json")).toEqual({
      code: 2,
      stdout: "",
      stderr: expect.stringContaining(
        '--seconds is "1", but must be a whole number from 12 to 3600',
      ),
    });
  });

  test("prints the help and exits 0", async () => {
    expect(await demo("--help")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("--json"),
    });
  });
});

describe.skipIf(whyNoCluster())("the demo", { timeout: 240_000 }, () => {
  test("runs by the README's command through every fault, with no failed read and no lost write", async () => {
    const readme = readFileSync(join(ROOT, "README.md"), "utf8");
    // These tests run on what `npm ci` has installed.
    const [, command = "false"] = /`npm ci && ([^`]*demo[^`]*)`/.exec(readme) ?? [];
    const { code, stdout, stderr } = await run("sh", ["-c", command]);
    expect(code === 0 ? "" : `Exit code ${code}\n${stdout}${stderr}`).toBe("");
    expect(stdout.match(/(?<=▶ ).*/g)).toEqual([
      /^replica1 killed/,
      /^replica1 started again/,
      /^replica2 slow/,
      /^replica2 as quick as before/,
      /^replica2 frozen/,
      /^replica2 thawed/,
      /^primary killed/,
      /^failover by command/,
      /^replica\d follows replica\d/,
      /^primary is back, as a replica/,
      /^replica1 frozen/,
    ].map((step) => expect.stringMatching(step)));
    expect(stdout).toMatch(/^reads +[1-9]\d*, failed 0,/m);
    expect(stdout).toMatch(/^lost +0$/m);
    expect(stdout).toMatch(/^first write +\d+ ms after the primary was killed$/m);
    expect(stdout).toMatch(/No read failed\.\nEverything acknowledged is in the database\.\n/);
    expect(stdout).toMatch(/^isolate +no store +with the Durable Object$/m);
    expect(stdout.match(/^ +\d+( +\w+ +\d+ ms ?■*){2}$/gm)).toHaveLength(14);
    expect(stdout).toMatch(/No isolate's read failed\.\n$/);
  });

  test.skipIf(IS_SHORT)(
    "prints only its result with --json, and reads go on without a primary",
    async () => {
      const { code, stdout, stderr } = await demo("--json", "--seconds=12", "--readers=2");
      expect(stderr).toBe("");
      const result = JSON.parse(stdout);
      expect(result).toMatchObject({
        readErrors: 0,
        lost: 0,
        unexpected: 0,
        untypedErrors: 0,
        balanced: true,
      });
      expect(result.acknowledged).toBeGreaterThan(0);
      // More than those that were in flight when the primary was killed.
      expect(result.readsDuringOutage).toBeGreaterThan(2);
      const read = {
        ms: expect.any(Number),
        server: expect.stringMatching(/^(replica2|primary)$/),
      };
      expect(result.isolates.at(-1)).toEqual({
        frozen: true,
        withoutStore: read,
        withObject: read,
      });
      expect(code).toBe(0);
    },
  );

  test.skipIf(IS_SHORT)(
    "stops at a step that fails, and names the step and the reason without a stack trace",
    async () => {
      const cluster = JSON.stringify(new URL("../../support/cluster/cluster.ts", import.meta.url));
      const withoutGrants =
        `import { Cluster } from ${cluster}; Cluster.prototype.grant = () => {}`;
      const { code, stdout, stderr } = await run("node", [
        `--import=data:text/javascript,${encodeURIComponent(withoutGrants)}`,
        "examples/demo/main.ts",
        "--seconds=12",
        "--readers=2",
      ]);
      expect(stderr).toMatch(
        /^The demo stopped\. The step "fail over .*" failed: .*may not read primary_conninfo.*\n$/,
      );
      expect(stdout).not.toContain("is back, as a replica");
      expect(code).toBe(1);
    },
  );
});
