/**
 * A script that prints one row, on Node and Bun, with and without each means of shortening its start.
 *
 * @module
 */

import { execFile } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { instant } from "../instant.ts";
import { commandOf, type Runtime } from "../runtimes.ts";
import { checkRows, type Driver, DRIVERS, runIn, SELECT, type Setup } from "./setup.ts";

/** Without top-level `await`, because `--bytecode` makes CommonJS of them. */
const SCRIPTS: Readonly<Record<Driver, string>> = {
  "holdfast": `import { connect } from "holdfast/postgres";
    const db = connect(process.env.DATABASE_URL);
    db.query("${SELECT}").then(({ rows }) => console.log(JSON.stringify(rows))).finally(() => db.close());`,
  "postgres.js 4": `import postgres from "postgres-4";
    const sql = postgres(process.env.DATABASE_URL, { fetch_types: false });
    sql\`${SELECT}\`.then((rows) => console.log(JSON.stringify(rows))).finally(() => sql.end());`,
};

interface Variant {
  readonly title: string;
  readonly runtime: Runtime;
  /** The command that makes `out/app.js` of `app.js`. */
  readonly build?: string;
  readonly env?: Readonly<Record<string, string>>;
}

const ESBUILD = "esbuild app.js --bundle --minify --platform=node --format=esm --outdir=out";
const BUN_BUILD = "bun build app.js --target=bun --minify --outdir=out";
const COMPILE_CACHE = { NODE_COMPILE_CACHE: ".cache" };

const VARIANTS: readonly Variant[] = [
  { title: "Node", runtime: "Node" },
  { title: "Node, compile cache", runtime: "Node", env: COMPILE_CACHE },
  { title: "Node, bundled", runtime: "Node", build: ESBUILD },
  { title: "Node, bundled, compile cache", runtime: "Node", build: ESBUILD, env: COMPILE_CACHE },
  { title: "Bun", runtime: "Bun" },
  { title: "Bun, bundled", runtime: "Bun", build: BUN_BUILD },
  { title: "Bun, bytecode", runtime: "Bun", build: `${BUN_BUILD} --bytecode` },
];

const HANG_MS = 30_000;

/** Builds every variant in a folder of its own, inside a project that has both drivers installed. */
export async function processSetups(project: string, url: string): Promise<readonly Setup[]> {
  const setups: Setup[] = [];
  for (const variant of VARIANTS) {
    for (const driver of DRIVERS) {
      const folder = mkdtempSync(join(project, "script-"));
      writeFileSync(join(folder, "app.js"), SCRIPTS[driver]);
      if (variant.build !== undefined) await runIn(folder, variant.build);
      setups.push({ title: variant.title, driver, start: () => timeStart(variant, folder, url) });
    }
  }
  return setups;
}

async function timeStart(variant: Variant, cwd: string, url: string): Promise<number> {
  const [command, args] = commandOf(variant.runtime);
  const file = variant.build === undefined ? "app.js" : "out/app.js";
  // A new container does not have the files that Bun transpiled in earlier runs.
  const env = { DATABASE_URL: url, BUN_RUNTIME_TRANSPILER_CACHE_PATH: "0", ...variant.env };
  const startedAt = instant();
  const running = promisify(execFile)(command, [...args, file], { cwd, env, timeout: HANG_MS });
  let printedAt = Number.NaN;
  running.child.stdout?.once("data", () => printedAt = instant());
  checkRows((await running).stdout);
  return printedAt - startedAt;
}
