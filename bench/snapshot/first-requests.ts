/**
 * The CPU time of an isolate's first requests. One `workerd serve` holds a copy of the Worker for each sample, and its
 * process is measured.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { RequestKind } from "../worker/requests.ts";
import { cpuMicrosOf } from "../workloads/usage.ts";
import { EMPTY_PATH, type Project, WORKERD } from "./project.ts";
import { checkSnapshotTaken } from "./start-up.ts";

/** The CPU times of one isolate. */
export interface FirstRequests {
  /** Of its first request, which does not use the driver. */
  readonly emptyMs: number;
  /** Of the request after it, with the login. */
  readonly readMs: number;
}

/** A running workerd. */
export interface Copies extends AsyncDisposable {
  /** Measures a copy that has had no request. */
  measureNext(): Promise<FirstRequests>;
}

const READ: RequestKind = "a read";
const REQUEST_TIMEOUT_MS = 10_000;
/** What a request does after its response counts too. */
const AFTERWARDS_MS = 100;
const MAX_LOG_CHARS = 500;

/** Starts workerd. If that fails, `measureNext` rejects with its log. */
export function serveCopies(project: Project, count: number): Copies {
  const args = ["serve", "--verbose", "--control-fd=3", project.writeConfig(count)];
  const child = spawn(WORKERD, args, { stdio: ["ignore", "ignore", "pipe", "pipe"] });
  let log = "";
  child.on("error", (error) => log += String(error));
  child.stderr?.on("data", (chunk) => log += String(chunk));
  const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
  // workerd writes a line for each socket, after it has started all Workers.
  const sockets = createInterface({ input: child.stdio[3] as Readable })[Symbol.asyncIterator]();
  return {
    measureNext: async () => {
      const line = await sockets.next();
      if (line.done === true || child.pid === undefined) {
        await closed;
        throw new Error(`workerd ended: ${log.slice(-MAX_LOG_CHARS)}`);
      }
      const origin = `http://127.0.0.1:${(JSON.parse(line.value) as { port: number }).port}`;
      const emptyMs = await cpuMsOfRequest(child.pid, origin + EMPTY_PATH);
      const readMs = await cpuMsOfRequest(child.pid, `${origin}/?kind=${READ}`);
      checkSnapshotTaken(log);
      return { emptyMs, readMs };
    },
    [Symbol.asyncDispose]: () => {
      child.kill("SIGKILL");
      return closed;
    },
  };
}

async function cpuMsOfRequest(pid: number, url: string): Promise<number> {
  const before = cpuMicrosOf(pid);
  const response = await fetch(url, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  if (response.status !== 204) throw new Error(`${url}: ${await response.text()}`);
  await sleep(AFTERWARDS_MS);
  return (cpuMicrosOf(pid) - before) / 1_000;
}
