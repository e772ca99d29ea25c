/**
 * A contestant in a process of its own, on any runtime, for many turns: it stays warm between them, and shares
 * neither heap nor JIT feedback with the others. The program calls `serveTurns`.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { commandOf, type Runtime } from "../runtimes.ts";

/** Takes turns `T`, one at a time, and gives a sample `S` for each. */
export interface ContestantProcess<T, S> {
  readonly name: string;
  /** Rejects once the process has ended, which any error in it causes. */
  take(turn: T): Promise<S>;
  stop(): Promise<void>;
}

/** A turn lasts about a second; this ends a contestant that hangs. */
const TURN_TIMEOUT_MS = 30_000;
const MAX_STDERR_CHARS = 500;

/** Starts `program`, which is handed `setup`. */
export function startContestant<T, S>(
  runtime: Runtime,
  program: string,
  setup: { readonly name: string },
  turnTimeoutMs: number = TURN_TIMEOUT_MS,
): ContestantProcess<T, S> {
  const [command, args] = commandOf(runtime);
  const child = spawn(command, [...args, program, JSON.stringify(setup)]);
  let stderr = "";
  const note = (said: Error | Uint8Array | string): void => {
    stderr = (stderr + String(said)).slice(-MAX_STDERR_CHARS);
  };
  child.on("error", note);
  child.stderr.on("data", note);
  // EPIPE only says that the process has ended; stderr says why.
  child.stdin.on("error", () => {});
  const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
  const samples = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    name: setup.name,
    take: async (turn) => {
      const timer = setTimeout(() => {
        note(`not done within ${turnTimeoutMs} ms`);
        child.kill("SIGKILL");
      }, turnTimeoutMs);
      child.stdin.write(`${JSON.stringify(turn)}\n`);
      const line = await samples.next().finally(() => clearTimeout(timer));
      if (line.done !== true) return JSON.parse(line.value) as S;
      await closed;
      throw new Error(`its process ended: ${stderr.trim()}`);
    },
    stop: () => {
      child.kill("SIGKILL");
      return closed;
    },
  };
}
