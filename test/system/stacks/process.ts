/** Runs the cases in a process of Node, Deno or Bun. */

import process from "node:process";
import { allUnnamed } from "./application.ts";

const [, , url = "", refusingUrl = ""] = process.argv;
process.stdout.write(JSON.stringify(await allUnnamed(url, refusingUrl)), () => process.exit());
