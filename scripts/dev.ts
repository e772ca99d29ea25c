/**
 * `npm run dev`: the Worker of `wrangler.toml` on this machine, over a real PostgreSQL primary with two replicas.
 * It takes the commands of `npm run cluster`. Ctrl-C stops both, and leaves nothing behind.
 */

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { messageOf } from "../src/model/failure.ts";
import { failoverGrants } from "../test/support/cluster/mod.ts";
import { LocalCluster } from "./cluster/local-cluster.ts";
import { abortOnSignals, takeCommands } from "./cluster/prompt.ts";
import { ROOT } from "./step.ts";

/** Turns off wrangler's telemetry, banner and download of `request.cf`, and logs only warnings and errors. */
const QUIET = {
  WRANGLER_SEND_METRICS: "false",
  WRANGLER_HIDE_BANNER: "true",
  CLOUDFLARE_CF_FETCH_ENABLED: "false",
  WRANGLER_LOG: "warn",
};

/** Returns the requested port, or a free port if none is requested. Throws if the port is invalid or in use. */
async function choosePort(wanted: string | undefined): Promise<number> {
  const port = Number(wanted ?? 0);
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw new Error(`PORT has to be a number from 1 to 65535, and is ${JSON.stringify(wanted)}`);
  }
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once("error", () => reject(new Error(`Port ${port} is taken: give another PORT`)));
    server.listen(port, "127.0.0.1", resolve);
  });
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  if (address === null || typeof address === "string") throw new Error("No port is free");
  return address.port;
}

function newToken(): string {
  return randomBytes(16).toString("hex");
}

async function isUp(url: string): Promise<boolean> {
  return await fetch(url).then(({ status }) => status > 0, () => false);
}

/** Kills wrangler's process group: after a failed start, wrangler leaves esbuild running. */
function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch {
    // The group has no processes left.
  }
}

async function main(): Promise<void> {
  const stopped = abortOnSignals();
  const port = await choosePort(process.env["PORT"]);
  console.log("Building a primary and two streaming replicas …");
  await using cluster = await LocalCluster.start(2, failoverGrants());
  await cluster.sql(readFileSync(join(ROOT, "examples/orders.sql"), "utf8"));
  // The example's own items run out after two orders.
  await cluster.sql("insert into stock values ('nail', 1000000)");
  const folder = mkdtempSync(join(tmpdir(), "holdfast-dev-"));
  const [token, adminToken] = [newToken(), newToken()];
  const secrets = join(folder, "secrets.env");
  const urls = cluster.urls.join(" ");
  const lines = [
    `DATABASE_URLS="${urls}"`,
    `HOLDFAST_TOKEN="${token}"`,
    `HOLDFAST_ADMIN_TOKEN="${adminToken}"`,
  ];
  writeFileSync(secrets, `${lines.join("\n")}\n`, { mode: 0o600 });
  const wrangler = spawn(process.execPath, [
    join(ROOT, "node_modules/wrangler/bin/wrangler.js"),
    "dev",
    "--ip=127.0.0.1",
    `--port=${port}`,
    `--env-file=${secrets}`,
    `--persist-to=${join(folder, "state")}`,
    "--show-interactive-dev-session=false",
  ], {
    cwd: ROOT,
    env: { ...process.env, ...QUIET },
    stdio: ["ignore", "pipe", "pipe"],
    // A separate process group, so that Ctrl-C reaches only this script, which then shuts down in order.
    detached: true,
  });
  wrangler.stdout.pipe(process.stdout);
  wrangler.stderr.pipe(process.stderr);
  const ended = new Promise<void>((resolve) => {
    wrangler.once("exit", () => {
      // An exit that was not requested is a failure. Wrangler has already printed the reason.
      if (!stopped.signal.aborted) process.exitCode = 1;
      resolve();
    });
  });
  void ended.then(() => stopped.abort());
  try {
    const url = `http://127.0.0.1:${port}`;
    while (!stopped.signal.aborted && !(await isUp(url))) {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    if (!stopped.signal.aborted) {
      console.log(`\n  The dashboard:        ${url}/db#token=${token}`);
      console.log(`  With an admin token:  ${url}/db#token=${adminToken}`);
      console.log(`\n  ${url}/health\n  ${url}/stats\n  token ${token}\n`);
      console.log(`  curl -H "authorization: Bearer ${token}" ${url}/health`);
      const order = `'{ "key": "'$RANDOM'", "item": "nail" }'`;
      console.log(`  curl -H "authorization: Bearer ${token}" -d ${order} ${url}/orders\n`);
      console.log(`DATABASE_URLS="${urls}"\n`);
      await takeCommands(cluster, stopped, [wrangler.stdout, wrangler.stderr]);
      // Without an input, as in the background, the Worker keeps running.
      if (!stopped.signal.aborted) await once(stopped.signal, "abort");
    }
  } finally {
    wrangler.kill("SIGINT");
    await ended;
    killGroup(wrangler.pid);
    rmSync(folder, { recursive: true, force: true });
  }
}

await main().catch((error: unknown) => {
  console.error(messageOf(error));
  process.exitCode = 1;
});
