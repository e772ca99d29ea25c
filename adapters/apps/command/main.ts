#!/usr/bin/env node
/**
 * The entry point of `npx holdfast`.
 *
 * @module
 */

import process from "node:process";
import { run } from "./run.ts";

// Exits quietly when the reader closes the pipe, as `| head` does.
process.stdout.on("error", () => process.exit());
process.exitCode = await run(process.argv.slice(2));
