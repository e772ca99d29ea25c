/**
 * `npm run test:latest`: tries the packed package with the newest releases of its peers, and the manual's recipes in the
 * newest releases of their frameworks. `npm run test:latest -- astro peers` runs only the named parts. It asks the
 * registry, whose answers move, so CI does not run it. The last line is `N passed, N failed`.
 */

import process from "node:process";
import { FRAMEWORKS } from "./recipes/frameworks.ts";
import { tryRecipe } from "./recipes/run.ts";
import { TOOL_RECIPES } from "./recipes/tools.ts";
import { totals } from "./steps.ts";

const recipes = { ...FRAMEWORKS, ...TOOL_RECIPES };
const parts = ["peers", ...Object.keys(recipes)];
const chosen = process.argv.length > 2 ? process.argv.slice(2) : parts;
if (chosen.some((name) => !parts.includes(name))) {
  console.error(`Usage: npm run test:latest -- [${parts.join(" | ")}]...`);
  process.exit(2);
}

for (const name of chosen) {
  const recipe = recipes[name];
  await (recipe ? tryRecipe(name, recipe) : import("./peers.ts"));
}

console.log(`${totals.passed} passed, ${totals.failed} failed`);
process.exitCode = totals.failed === 0 ? 0 : 1;
