/**
 * The README's Worker and one over postgres.js, built by Cloudflare's Vite plugin, which is installed from npm.
 *
 * @module
 */

import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../../scripts/step.ts";
import { fileIn } from "../../test/package/docs/blocks.ts";
import type { Workerd } from "../../test/system/workerd/workerd.ts";
import { instant } from "../instant.ts";
import { startHost } from "../isolate-host.ts";
import { checkRows, type Driver, DRIVERS, runIn, SELECT, type Setup } from "./setup.ts";

export const VITE_PACKAGES = "vite@8.4.6 @cloudflare/vite-plugin@1.72.0";

/** Its empty class lets it share the README's `wrangler.jsonc`. */
const POSTGRES_JS_WORKER = `import postgres from "postgres-4";
  export class HoldfastCoordinator {}
  export default { async fetch(request, env, ctx) {
    const sql = postgres(env.REPLICA_URL, { max: 1, fetch_types: false });
    const rows = await sql\`${SELECT}\`;
    ctx.waitUntil(sql.end());
    return Response.json(rows);
  } };`;

/** What each variant adds to Vite's configuration. */
const VARIANTS = { "Worker, Vite": "", "Worker, Vite, minified": "build: { minify: true }" };

/** What an isolate does after its response must not be timed as part of the next start. */
const PAUSE_MS = 100;

type Urls = Readonly<Record<"DATABASE_URL" | "REPLICA_URL", string>>;

/** Builds the Workers inside a project that has both drivers installed, and starts a workerd for each. */
export async function viteSetups(
  project: string,
  urls: Urls,
  resources: AsyncDisposableStack,
): Promise<readonly Setup[]> {
  const folder = join(project, "vite");
  mkdirSync(join(folder, "src"), { recursive: true });
  writeFileSync(join(folder, "package.json"), `{ "private": true, "type": "module" }`);
  await runIn(folder, `npm install --ignore-scripts --no-audit --no-fund ${VITE_PACKAGES}`);
  const setups: Setup[] = [];
  for (const [title, setting] of Object.entries(VARIANTS)) {
    for (const driver of DRIVERS) {
      const file = await build(folder, driver, setting);
      const workerd = resources.use(await startHost(readFileSync(file, "utf8"), urls, "local"));
      setups.push({
        title,
        driver,
        bytes: readFileSync(file).length,
        start: () => timeStart(workerd, driver),
      });
    }
  }
  return setups;
}

/** Returns the path of the built Worker. */
async function build(folder: string, driver: Driver, setting: string): Promise<string> {
  const files = {
    "src/worker.ts": driver === "holdfast"
      ? fileIn("README.md", "src/worker.ts")
      : POSTGRES_JS_WORKER,
    "wrangler.jsonc": readFileSync(join(ROOT, "examples/worker-replicas/wrangler.jsonc")),
    "vite.config.js": `import { cloudflare } from "@cloudflare/vite-plugin";
      export default { plugins: [cloudflare()], ${setting} };`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  await runIn(folder, "node node_modules/vite/bin/vite.js build");
  const [file, ...others] = globSync("dist/**/*.js", { cwd: folder });
  if (file !== undefined && others.length === 0) return join(folder, file);
  throw new Error(
    `Vite did not build exactly one module for ${driver}: ${file} ${others.join(" ")}`,
  );
}

async function timeStart(workerd: Workerd, driver: Driver): Promise<number> {
  const address = await workerd.mf.ready;
  const startedAt = instant();
  const response = await fetch(address, { headers: { connection: "close" } });
  const elapsedMs = instant() - startedAt;
  checkRows(await response.text());
  await sleep(PAUSE_MS);
  if (driver === "holdfast" && await (await workerd.fetch("/answers")).json() === 0) {
    throw new Error("No isolate reached the Durable Object");
  }
  return elapsedMs;
}
