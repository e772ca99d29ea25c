/** Run by Node, Deno and Bun with the task as JSON: prints what the journey found. */

import process from "node:process";
import { createHoldfast } from "../../../../mod.ts";
import { journey, type JourneyTask } from "./journey.ts";

const task = JSON.parse(process.argv[2] ?? "") as JourneyTask; // the test's own
console.log(JSON.stringify(await journey(task, createHoldfast)));
process.exit(0);
