/** Plays the tables of `docs/rehearsal.md`: `npm run cluster`, and the README's Worker from the packed package. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import pg from "pg";
import { expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import type { Running } from "../../adapters/apps/command/process.ts";
import {
  ORDINARY,
  startCluster,
  startLosableHost,
  until,
  whyNoCluster,
  whyNoHost,
} from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { addDeployedRules } from "../../system/workerd/deployed/mod.ts";
import { installPacked, type PackedProject } from "../packed.ts";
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

/** The README's Worker with the packed package, under a deployed Worker's rules. */
async function readmeProject(variables: readonly string[]): Promise<PackedProject> {
  const project = await installPacked(["wrangler"]);
  mkdirSync(join(project.folder, "src"));
  for (const file of ["src/worker.ts", "wrangler.jsonc"]) {
    writeFileSync(join(project.folder, file), fileIn("README.md", file));
  }
  addDeployedRules(join(project.folder, "src/worker.ts"));
  writeFileSync(join(project.folder, ".dev.vars"), variables.join("\n"));
  return project;
}

function startWorker(folder: string, port: number): Running & AsyncDisposable {
  // The project's wrangler is a link, which npx does not find.
  const start = commandsIn(PAGE, /^npx wrangler/)[0].replace("npx ", "");
  return shell(`${start} --port ${port} --inspector-port 0 2>&1`, folder);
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

  const variables = cluster.stdout().match(/^\w+_URL=.*$/gm) ?? [];
  using project = await readmeProject(variables);
  await type(commandsIn(PAGE, /^sql /)[0]);
  const urls = variables.map((line) => line.replace(/^\w+=/, ""));

  const port = await freePort();
  await using worker = startWorker(project.folder, port);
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

test.skipIf(missing ?? whyNoHost())(
  "the same Worker goes through the loss of the primary's host",
  async () => {
    await using cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    const { primary, replicas: [replica = primary] } = cluster;
    await primary.migrate("create table visits ()");
    await cluster.waitCaughtUp();
    using host = await startLosableHost(primary.port);
    using project = await readmeProject([
      `DATABASE_URL=${host.via(primary.url())}`,
      `REPLICA_URL=${replica.url()}`,
    ]);
    const port = await freePort();
    await using worker = startWorker(project.folder, port);
    const url = `http://localhost:${port}`;
    const send = async (method: string) => await (await fetch(url, { method })).text();
    await responseOf(worker, url);
    expect(await send("POST")).toBe('[{"count":"1"}]');
    await cluster.waitCaughtUp();

    await host.lose();
    await primary.kill();
    expect(await send("GET")).toBe('[{"count":"1"}]');
    const lostAt = performance.now();
    const waiting = send("POST");
    // By then the probes of the request and of the Durable Object would each have filled their six pending connects.
    await until(() => performance.now() > lostAt + 10_000, {
      what: "ten seconds of the outage",
      timeoutMs: 30_000,
    });
    expect(worker.stdout()).toContain('endpoint "db1" is down');
    expect(worker.stdout()).not.toContain('endpoint "db2" is down');
    // The request loses its open connection, and has to log in to the new primary.
    await replica.query(
      `select pg_terminate_backend(pid) from pg_stat_activity where usename = '${ORDINARY}'`,
    );
    await replica.promote();

    expect(await waiting, `${worker.stdout()}`).toBe('[{"count":"2"}]');
    expect(worker.stdout()).not.toContain('endpoint "db2" is down');
  },
  300_000,
);
