/** Starts the script and asks the Workers of this folder. */

import { execFile, type PromiseWithChild } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Workerd } from "../../../system/workerd/workerd.ts";
import type { NeonOrder, PostgresOrder } from "./runtime-programs.ts";

type Runtime = "Node" | "Deno" | "Bun";

const COMMANDS: Readonly<Record<Runtime, readonly [string, ...string[]]>> = {
  Node: [process.execPath],
  Deno: ["deno", "run", "-A"],
  Bun: ["bun", "run"],
};

/** A script that hangs is killed before its test times out. */
const HANG_MS = 100_000;

export const POSTGRES_WORKER: URL = new URL("runtime-postgres-worker.ts", import.meta.url);
export const NEON_WORKER: URL = new URL("runtime-neon-worker.ts", import.meta.url);

/** Resolves when the script has exited by itself, without an error. */
export function runScript(
  runtime: Runtime,
  job: "postgres" | "listen" | "neon",
  order: PostgresOrder | NeonOrder,
): PromiseWithChild<{ stdout: string; stderr: string }> {
  const [command, ...args] = COMMANDS[runtime];
  const script = fileURLToPath(new URL("runtime-script.ts", import.meta.url));
  return promisify(execFile)(command, [...args, script, job, JSON.stringify(order)], {
    timeout: HANG_MS,
  });
}

export async function ask(
  place: Workerd,
  path: string,
  order: PostgresOrder | NeonOrder,
  isolate = 0,
): Promise<unknown> {
  const body = JSON.stringify(order);
  return await (await place.fetch(path, { method: "POST", body, isolate })).json();
}
