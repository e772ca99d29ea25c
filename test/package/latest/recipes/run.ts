/** Installs, builds and starts a recipe's application, and visits it in Chromium while the replica is paused. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import type { Browser } from "playwright-core";
import { startChromium } from "../../../adapters/apps/http/dashboard/browser/chromium.ts";
import { type Cluster, startCluster, until } from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { responseOf, shell } from "../../docs/shell.ts";
import { tarball } from "../../packed.ts";
import { MAX_STEP_MS, stepIn } from "../steps.ts";
import type { Recipe, Visit } from "./recipe.ts";

const QUIET = {
  NO_COLOR: "1",
  DO_NOT_TRACK: "1",
  ASTRO_TELEMETRY_DISABLED: "1",
  NEXT_TELEMETRY_DISABLED: "1",
  NUXT_TELEMETRY_DISABLED: "1",
  WRANGLER_SEND_METRICS: "false",
  WRANGLER_HIDE_BANNER: "true",
  CLOUDFLARE_CF_FETCH_ENABLED: "false",
};
const INSTALL = "npm install --ignore-scripts --no-audit --no-fund";
const TSC = "tsc --ignoreConfig --noEmit --strict --skipLibCheck --allowImportingTsExtensions " +
  "--module preserve --target esnext --jsx react-jsx --types node";

export async function tryRecipe(name: string, recipe: Recipe): Promise<void> {
  using project = mkdtempDisposableSync(join(tmpdir(), `holdfast-${name}-`));
  const folder = project.path;
  const files = { "package.json": `{ "private": true, "type": "module" }`, ...recipe.files };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  await using cluster = await startCluster({ replicas: 1, password: "secret" });
  await cluster.primary.migrate("create table users (name text not null)");
  await cluster.waitCaughtUp();
  const [DATABASE_URL = "", REPLICA_URL = ""] = cluster.nodes.map((node) => node.url());
  const PORT = `${await freePort()}`, origin = `http://127.0.0.1:${PORT}`;
  const building = {
    ...QUIET,
    PORT,
    HOST: "127.0.0.1",
    SITE: origin,
    PATH: [join(folder, "node_modules/.bin"), process.env.PATH].join(delimiter),
    PGHOST: "127.0.0.1",
    PGPORT: `${cluster.primary.port}`,
    CLOUDFLARE_HYPERDRIVE_LOCAL_CONNECTION_STRING_HYPERDRIVE: DATABASE_URL,
  };
  const running = { ...building, DATABASE_URL, REPLICA_URL };
  const must = (script: string, env = building): Promise<unknown> =>
    promisify(execFile)("bash", ["-ec", script], {
      cwd: folder,
      env: { ...process.env, DATABASE_URL: undefined, REPLICA_URL: undefined, ...env },
      timeout: MAX_STEP_MS,
    });
  const step = (title: string, work: () => Promise<unknown>): Promise<boolean> =>
    stepIn(folder, `${name}, ${title}`, recipe.packages.slice(0, 1), work);

  const { packages, build, typed, start, visits } = recipe;
  const install = `${INSTALL} "${await tarball()}" ${
    packages.join("@latest ")
  }@latest typescript @types/node`;
  if (!await stepIn(folder, `${name}, npm install`, [], () => must(install))) return;
  if (build && !await step("build", () => must(build))) return;
  if (typed) await step("types", () => must(`${TSC} ${typed}`));
  if (visits === undefined) return void await step("run", () => must(start, running));

  await using server = shell(start, folder, { ...running, NODE_ENV: "production" });
  server.child.stderr?.pipe(process.stderr);
  if (!await step("start", () => responseOf(server, origin))) return;
  await using browser = await startChromium();
  for (const visit of visits) {
    await step(
      `${visit.form} ${visit.hasJavaScript ? "with" : "without"} JavaScript, redirect, read`,
      () => writeAndRead({ browser, cluster, origin, hasReplica: !recipe.hasNoReplica }, visit),
    );
  }
}

interface Site {
  readonly browser: Browser;
  readonly cluster: Cluster;
  readonly origin: string;
  readonly hasReplica: boolean;
}

async function writeAndRead(
  { browser, cluster, origin, hasReplica }: Site,
  { form, hasJavaScript = false, alsoReads = [] }: Visit,
): Promise<void> {
  const paths = ["/", ...alsoReads];
  const strangerSees = async (path: string, name: string, cookie = ""): Promise<boolean> => {
    const text = await (await fetch(origin + path, { headers: { cookie } })).text();
    assert.match(text, /Users: /);
    return text.includes(name);
  };
  await using context = await browser.newContext({ javaScriptEnabled: hasJavaScript });
  const page = await context.newPage();
  await page.goto(`${origin}/form`);
  if (hasJavaScript) await page.waitForSelector("body[data-hydrated]");

  await using paused = new AsyncDisposableStack();
  for (const replica of hasReplica ? cluster.replicas : []) {
    await cluster.waitCaughtUp();
    await replica.query("select pg_wal_replay_pause()");
    paused.defer(async () => void await replica.query("select pg_wal_replay_resume()"));
    // A new client may read from the primary, where the visitor would need no bookmark.
    const marker = crypto.randomUUID();
    await cluster.primary.query(`insert into users values ('${marker}')`);
    for (const path of paths) {
      await until(async () => !await strangerSees(path, marker), { what: `a stale ${path}` });
    }
  }

  const name = crypto.randomUUID();
  const shown = async (): Promise<string> => await page.getByText("Users: ").innerText();
  await page.fill(`#${form} [name=name]`, name);
  const [sent] = await Promise.all([
    page.waitForRequest((request) => request.method() === "POST"),
    page.click(`#${form} button`),
  ]);
  assert.equal(sent.isNavigationRequest(), !hasJavaScript, "The form was sent in the other way");
  assert.ok((await shown()).includes(name), "The page after the redirect lacks the write");
  for (const path of paths) {
    await page.goto(origin + path);
    assert.ok((await shown()).includes(name), `${path} lacks the write`);
    for (const cookie of ["", "__Host-holdfast-bookmark=damaged"]) {
      assert.equal(await strangerSees(path, name, cookie), !hasReplica, `${path} with "${cookie}"`);
    }
  }
}
