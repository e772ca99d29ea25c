/**
 * Puts a Worker under the rules of a deployed one (`rules.js`). `startWorkerd` does so by default.
 *
 * @module
 */

import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const MODULE = "deployed-rules.js";
const RULES = readFileSync(new URL("rules.js", import.meta.url), "utf8");
/** In the first line, so that a stack trace keeps its line numbers. */
const IMPORT = `import "./${MODULE}";`;
/** As esbuild writes a driver's import. */
const STATIC_IMPORT = /import ?\{ ?connect(?: as ([\w$]+))? ?\} ?from ?"cloudflare:sockets";/g;

/** The modules of a Worker by name, with the rules before `main`. */
export function withDeployedRules(
  modules: Readonly<Record<string, string>>,
  main: string,
): Record<string, string> {
  const limited = Object.entries(modules).map(([name, text]) => [
    name,
    (name === main ? IMPORT : "") +
    text.replaceAll('import("cloudflare:sockets")', "Promise.resolve(deployed.sockets())")
      .replaceAll(
        STATIC_IMPORT,
        (_, local = "connect") => `const ${local} = deployed.sockets().connect;`,
      ),
  ]);
  return { ...Object.fromEntries(limited), [MODULE]: RULES };
}

/** The same for the main file of a project that Wrangler builds. */
export function addDeployedRules(file: string): void {
  writeFileSync(join(dirname(file), MODULE), RULES);
  writeFileSync(join(dirname(file), MODULE.replace(/js$/, "d.ts")), "export {};");
  writeFileSync(file, IMPORT + readFileSync(file, "utf8"));
}
