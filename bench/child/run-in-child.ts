/**
 * Runs one turn in a new process, which isolates the contestant's memory, hangs and crashes from the benchmark.
 *
 * @module
 */

import { fork } from "node:child_process";
import { join } from "node:path";
import type { FromChild, Job, ToChild } from "./messages.ts";

/** Options of {@link runInChild}. */
export interface ChildOptions {
  /** The time after which the child is killed and the turn fails. */
  readonly deadlineMs: number;
  /** Called when the child has warmed up. The child waits for the returned instant before it continues. */
  readonly onWarm: () => Promise<number> | number;
}

/** How much of the end of the child's stderr is included in an error message. */
const MAX_STDERR_CHARS = 500;

/** Runs one turn and returns its sample, of type `S`. The child has exited when the promise settles. */
export async function runInChild<S>(job: Job, options: ChildOptions): Promise<S> {
  const { deadlineMs, onWarm } = options;
  const child = fork(join(import.meta.dirname, "main.ts"), [], {
    // The parent's flags, such as a test runner's, must not affect the contestant.
    execArgv: [],
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
  let stderr = "";
  child.stderr?.on("data", (chunk: Uint8Array) => {
    stderr = (stderr + String(chunk)).slice(-MAX_STDERR_CHARS);
  });
  const send = (message: ToChild): void => {
    // Send errors are ignored: if the child has just died, the `close` event reports that.
    if (child.connected) child.send(message, () => {});
  };
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<S>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`not done within ${deadlineMs} ms`)), deadlineMs);
      child.once("error", reject);
      child.once("close", (code, signal) => {
        reject(new Error(`its process ended (${signal ?? code}) ${stderr}`.trim()));
      });
      child.on("message", (message: FromChild) => {
        switch (message.kind) {
          case "warm":
            Promise.resolve().then(onWarm)
              .then((at) => send({ kind: "goOn", at })).catch(reject);
            break;
          case "done":
            resolve(message.sample as S);
            break;
          case "failed":
            reject(new Error(message.error));
            break;
          default:
            message satisfies never;
        }
      });
      send({ kind: "job", job });
    });
  } finally {
    clearTimeout(timer);
    child.kill("SIGKILL");
    await closed;
  }
}
