/**
 * Waits until a server and this process have nothing left to do, by the state of their threads in Linux's `/proc`. A
 * thread that has work is runnable even while it gets no CPU time, so a busy machine only makes the wait longer. No
 * traffic is parsed, so it may be encrypted.
 *
 * @module
 */

import { readdirSync, readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterNode } from "./cluster/mod.ts";
import { tree } from "./cluster/processes.ts";

const TIMEOUT_MS = 30_000;

/** The reason why {@link IdleWatch} cannot work here, if there is one. */
export function whyNoIdleCheck(): string | undefined {
  return process.platform === "linux" ? undefined : "Counting round trips in steps needs Linux";
}

/** Watches one server, and the other threads of this process. */
export class IdleWatch {
  readonly #postmaster: number;
  #listed: { readonly switches: string | undefined; readonly pids: readonly number[] } | undefined;

  constructor({ name, pid }: ClusterNode) {
    if (pid === undefined) throw new Error(`${name} does not run`);
    this.#postmaster = pid;
  }

  /**
   * Resolves when every thread has slept from one look to the next, and `countEvents`, which reports the progress of
   * the main thread, has not changed.
   */
  async untilIdle(countEvents: () => Promise<number>): Promise<void> {
    const deadline = Date.now() + TIMEOUT_MS;
    let before: string | undefined;
    while (Date.now() < deadline) {
      // postgres.js connects after a timer of no delay.
      await sleep(0);
      const events = await countEvents();
      // The thread pool computes SCRAM's hashes.
      const own = readdirSync("/proc/self/task").map(Number).filter((id) => id !== process.pid);
      const switches = [...own, ...this.#serverPids()].map(switchesIfAsleep);
      const now = switches.includes(undefined) ? undefined : [events, ...switches].join();
      if (now !== undefined && now === before) return;
      before = now;
    }
    throw new Error(`The client and the server were not idle within ${TIMEOUT_MS} ms`);
  }

  /** Listing processes is slow, and they change only when the postmaster wakes. */
  #serverPids(): readonly number[] {
    const switches = switchesIfAsleep(this.#postmaster);
    if (switches === undefined || switches !== this.#listed?.switches) {
      this.#listed = { switches, pids: tree(this.#postmaster) };
    }
    return this.#listed.pids;
  }
}

/** How often a sleeping thread has gone to sleep. `undefined` if it is awake, or has just exited. */
function switchesIfAsleep(id: number): string | undefined {
  try {
    const status = readFileSync(`/proc/${id}/status`, "latin1");
    return /^State:\s+S[^]*^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1];
  } catch {
    return undefined;
  }
}
