/** Plays the tables of `docs/rehearsal.md`: `npm run cluster`, and the README's Worker from the packed package. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import pg from "pg";
import { expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import type { Running } from "../../adapters/apps/command/process.ts";
import { until, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { addDeployedRules } from "../../system/workerd/deployed/mod.ts";
import { installPacked } from "../packed.ts";
import { fileIn } from "./blocks.ts";
import { commandsIn, responseOf, shell, whyNoProgram } from "./shell.ts";

const PAGE = "docs/rehearsal.md";
const missing = whyNoCluster() ?? whyNoProgram("curl");

const codeIn = (cell: string, pattern: RegExp): string | undefined =>
  cell.match(/(?<=`)[^`]+(?=`)/g)?.find((code) => pattern.test(code));

const steps = [...readFileSync(join(ROOT, PAGE), "utf8").matchAll(/^\|(.*)\|(.*)\|(.*)\|$/gm)]
  .map(([, typed = "", request = "", expected = ""]) => ({
    typed: codeIn(typed, /./),
    request: request.trim(),
    expected,
    answer: codeIn(expected, /^\[|Error$/),
    warning: codeIn(expected, /^endpoint /),
  })).filter(({ typed, request }) => typed !== undefined || ["read", "write"].includes(request));

/** Returns a function that gives what the program has printed from now on. */
function outputSince(program: Running): () => string {
  const start = program.stdout().length;
  return () => program.stdout().slice(start);
}

/** Whether both servers have the same rows. A reader types slower than replication runs, and this test does not. */
async function isReplicated(urls: readonly string[]): Promise<boolean> {
  const counts = new Set<number | null>();
  for (const connectionString of urls) {
    const pool = new pg.Pool({ connectionString });
    try {
      counts.add((await pool.query("select from visits")).rowCount);
    } finally {
      await pool.end();
    }
  }
  return counts.size === 1;
}

test.skipIf(missing)(`${PAGE} happens as it says ${missing ?? ""}`, async () => {
  expect(steps.map(({ typed }) => typed?.split(" ")[0])).toEqual(
    expect.arrayContaining(["kill", "freeze", "restart", "promote", "rejoin"]),
  );
  expect(commandsIn(PAGE, /^npm ci/)).toEqual(["npm ci && npm run cluster"]);
  await using cluster = shell("npm run cluster 2>&1", ROOT, {}, "pipe");
  async function type(line: string): Promise<void> {
    const output = outputSince(cluster);
    cluster.child.stdin?.write(`${line}\n`);
    await expect.poll(output, { timeout: 30_000 }).toMatch(/^ {2}db2 .*\n\n|^Done/m);
  }
  await expect.poll(() => cluster.stdout(), { timeout: 60_000 }).toMatch(/db2 +running +replica/);

  using project = await installPacked(["wrangler"]);
  mkdirSync(join(project.folder, "src"));
  for (const file of ["src/worker.ts", "wrangler.jsonc"]) {
    writeFileSync(join(project.folder, file), fileIn("README.md", file));
  }
  addDeployedRules(join(project.folder, "src/worker.ts"));
  const variables = cluster.stdout().match(/^\w+_URL=.*$/gm) ?? [];
  writeFileSync(join(project.folder, ".dev.vars"), variables.join("\n"));
  await type(commandsIn(PAGE, /^sql /)[0]);
  const urls = variables.map((line) => line.replace(/^\w+=/, ""));

  const port = await freePort();
  // The project's wrangler is a link, which npx does not find.
  const start = commandsIn(PAGE, /^npx wrangler/)[0].replace("npx ", "");
  await using worker = shell(`${start} --port ${port} --inspector-port 0 2>&1`, project.folder);
  await responseOf(worker, `http://localhost:${port}`);
  const [read, write] = commandsIn(PAGE, /^curl /).map((line) => line.replace("8787", `${port}`));
  const send = (line = ""): Running => shell(line, project.folder);

  let pending: Running | undefined;
  for (const { typed, request, expected, answer, warning } of steps) {
    const warnings = outputSince(worker);
    if (pending) expect(pending.child.exitCode, `a request waits before ${typed}`).toBeNull();
    if (/^(?:kill|freeze) /.test(typed ?? "")) {
      await until(() => isReplicated(urls), { what: "the replica to catch up" });
    }
    if (typed) await type(typed);
    if (request) pending = send(request === "read" ? read : write);
    if (answer) {
      expect((await pending?.ended)?.stdout, `${expected}\n${worker.stdout()}`).toContain(answer);
      pending = undefined;
    }
    if (warning === undefined) continue;
    await until(async () => {
      if (warnings().includes(warning)) return true;
      if (expected.includes("more reads")) await send(read).ended;
      return false;
    }, { what: warning, timeoutMs: 25_000, everyMs: 200, detail: () => worker.stdout() });
  }

  cluster.child.stdin?.write("quit\n");
  expect((await cluster.ended).code).toBe(0);
}, 300_000);
