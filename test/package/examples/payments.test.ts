/** `examples/payments` by the steps of its README, on each runtime, and beside the same service on postgres.js 4. */

import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { ORDINARY, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { addDeployedRules } from "../../system/workerd/deployed/mod.ts";
import { commandsIn, responseOf, shell } from "../docs/shell.ts";
import { codeLines } from "../limits/code-lines.ts";
import { installPacked, type PackedProject } from "../packed.ts";

const EXAMPLE = join(ROOT, "examples/payments");
const RIVAL = join(import.meta.dirname, "payments-on-postgres-js");
const PAGE = "examples/payments/README.md";

const { dependencies, devDependencies } = JSON.parse(
  readFileSync(join(EXAMPLE, "package.json"), "utf8"),
);
const PACKAGES = { ...dependencies, ...devDependencies };

test("it names the versions that are tested", () => {
  const own = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  expect(own.devDependencies).toMatchObject(PACKAGES);
});

test("it has fewer lines than on postgres.js", () => {
  const linesIn = (folder: string): number =>
    ["migrate.ts", "service.ts"]
      .reduce((sum, file) => sum + codeLines(readFileSync(join(folder, file), "utf8")), 0);
  const [own, rival] = [linesIn(join(EXAMPLE, "src")), linesIn(RIVAL)];
  console.log(`${own} lines of code, and ${rival} on postgres.js`);
  expect(own).toBeLessThan(rival);
});

describe.skipIf(whyNoCluster())(`on a real server ${whyNoCluster() ?? ""}`, () => {
  let project: PackedProject;
  beforeAll(async () => {
    project = await installPacked([...Object.keys(PACKAGES), "postgres-4"]);
  }, 600_000);
  afterAll(() => project?.[Symbol.dispose]());

  async function succeed(script: string, env = {}): Promise<string> {
    const { code, stdout, stderr } = await shell(script, project.folder, env).ended;
    expect(code, `${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  test("its types are right", async () => {
    cpSync(EXAMPLE, project.folder, { recursive: true });
    expect(await succeed("tsc")).toBe("");
  }, 120_000);

  test.each([
    ["Workers", /^npx wrangler dev/],
    ["Bun", /^bun /],
    ["Deno", /^deno serve/],
    ["postgres.js", /^bun /],
  ])("its tests pass on %s, and the export answers 503 in an outage", async (name, start) => {
    await using cluster = await startCluster({ replicas: 0 });
    const { primary } = cluster, { folder } = project, port = await freePort();
    cpSync(EXAMPLE, folder, { recursive: true });
    if (name === "postgres.js") cpSync(RIVAL, join(folder, "src"), { recursive: true });
    if (name === "Workers") addDeployedRules(join(folder, "src/service.ts"));
    const env = { DATABASE_URL: primary.url() };
    // The project's tools are links, which npx does not find.
    const scriptOf = (pattern: RegExp): string =>
      commandsIn(PAGE, pattern).join("\n").replace("npx ", "").replaceAll("8787", String(port));
    await primary.query(scriptOf(/^create role/).replace("to app", `to ${ORDINARY}`));
    await succeed(scriptOf(/^(?:node src|echo )/), env);
    await succeed(scriptOf(/^node src/), env);
    const flags = name === "Workers" ? " --inspector-port 0" : "";
    const server = shell(scriptOf(start) + flags, folder, env);
    onTestFinished(async () => await server[Symbol.asyncDispose]());
    await responseOf(server, `http://localhost:${port}`);

    expect(await succeed(scriptOf(/^SERVICE_URL/), env)).toMatch(/pass 5\n.*fail 0\n/);

    // The server goes down after the lookup of the token, while the export waits for a lock.
    await primary.query("insert into merchants (token_hash) values (sha256('known'))");
    const headers = { authorization: "Bearer known" };
    const status = async () =>
      (await fetch(`http://localhost:${port}/payments.csv`, { headers })).status;
    const count = async (condition: string) =>
      (await primary.query(
        `select from pg_locks where relation = 'payments'::regclass and ${condition}`,
      ))
        .length;
    const holder = primary.query("begin; lock payments; select pg_sleep(600)").catch(() => {});
    await expect.poll(() => count("mode = 'AccessExclusiveLock'"), { timeout: 30_000 }).toBe(1);
    const interrupted = status();
    await expect.poll(() => count("not granted"), { timeout: 30_000 }).toBe(1);
    await primary.kill();
    await holder;
    expect([await interrupted, await status()]).toEqual([503, 503]);
  }, 180_000);
});
