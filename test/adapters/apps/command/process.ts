/**
 * The real command, as a process, against a real HTTP API.
 *
 * @module
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import process from "node:process";
import { serve } from "@hono/node-server";
import type { Hono } from "hono";
import { ROOT } from "../../../../scripts/step.ts";

const MAIN = join(ROOT, "adapters/apps/command/main.ts");

/** How a run ended. */
export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** One under way. */
export interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<Ended>;
  /** What it has printed until now. */
  stdout(): string;
}

export type Environment = Readonly<Record<string, string>>;

/** Starts `holdfast …` without a terminal. */
export function start(args: readonly string[], env: Environment = {}, cwd?: string): Running {
  return follow(spawn(process.execPath, [MAIN, ...args], { cwd, env: { ...clean(), ...env } }));
}

export function run(args: readonly string[], env: Environment = {}): Promise<Ended> {
  const { child, ended } = start(args, env);
  child.stdin?.end();
  return ended;
}

/** Why it cannot be run in a terminal here. */
export function whyNoTerminal(): string | undefined {
  return existsSync("/usr/bin/script") ? undefined : "(skipped: /usr/bin/script is missing)";
}

/** Starts it in a terminal of its own, 100 columns wide. */
export function startInTerminal(args: readonly string[], env: Environment = {}): Running {
  const quoted = [process.execPath, MAIN, ...args].map((word) => `'${word}'`).join(" ");
  const command = `stty cols 100 rows 40; exec ${quoted}`;
  return follow(spawn("script", ["-qec", command, "/dev/null"], { env: { ...clean(), ...env } }));
}

/** Nothing of who runs the tests. Without the cache, each start strips the types of every module again. */
function clean(): Record<string, string> {
  const { PATH = "", HOME = "", NODE_COMPILE_CACHE } = process.env;
  return { PATH, HOME, TERM: "xterm", ...NODE_COMPILE_CACHE ? { NODE_COMPILE_CACHE } : {} };
}

/** Collects a process's output. */
export function follow(child: ChildProcess): Running {
  let [stdout, stderr] = ["", ""];
  child.stdout?.on("data", (chunk) => stdout += String(chunk));
  child.stderr?.on("data", (chunk) => stderr += String(chunk));
  const ended = new Promise<Ended>((resolve) => {
    child.once("close", (code) => resolve({ code, stdout, stderr }));
  });
  return { child, ended, stdout: () => stdout };
}

/** Serves an app on a port of its own. */
export async function served(
  app: Pick<Hono, "fetch">,
): Promise<{ readonly url: string; close(): void }> {
  const server = serve({ fetch: app.fetch, port: 0, hostname: "127.0.0.1" });
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`; // it listens on a port
  return {
    url,
    close() {
      if ("closeAllConnections" in server) server.closeAllConnections();
      server.close();
    },
  };
}
