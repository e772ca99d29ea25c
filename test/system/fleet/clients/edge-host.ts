/** The life of an edge isolate: one request, and what that gave to `waitUntil`. The client is never closed. */

import { readFileSync } from "node:fs";
import process from "node:process";
import { startEdge } from "../../../support/edge-runtime.ts";
import type { route } from "./edge-route.ts";
import type { Invocation } from "./invocation.ts";

const [file = "", text = ""] = process.argv.slice(2);
const { hosts }: Invocation = JSON.parse(text);
const isolate = startEdge(readFileSync(file, "utf8"), { env: { INVOCATION: text }, hosts });
const pending: Promise<unknown>[] = [];
const response = await isolate.evaluate<typeof route>("route")((work) => void pending.push(work));
console.log(await response.text());
for (const work of pending) await work;
process.exit(0);
