/**
 * One turn of the benchmark: in a child process, concurrent callers write through one client while the primary fails.
 *
 * @module
 */

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterServer, ReportWarm } from "../child/turn.ts";
import { instant } from "../instant.ts";
import { type WriteMode, type Writer, writerOf } from "./writers.ts";

/** The input of the child process. */
export interface FailoverJob {
  readonly part: "failover";
  readonly name: string;
  readonly targets: readonly ClusterServer[];
  /** The URL of pgpool-II or of the Worker, if writes go through one of them. */
  readonly entry?: string;
  /** Requests a planned switchover instead of a fault. */
  readonly switchover?: { readonly from: string; readonly to: string };
  /** How long the callers write before the signal. */
  readonly warmUpMs: number;
  /** The longest time for which the callers start new writes after the signal. */
  readonly watchMs: number;
}

/** The timing and outcome of one write. */
export interface WriteRecord {
  readonly id: string;
  readonly mode: WriteMode;
  readonly calledAt: number;
  readonly endedAt: number;
  /** The error message. Absent if the write was acknowledged. */
  readonly error?: string;
}

/** The output of the child process. */
export interface FailoverTurn {
  readonly signalledAt: number;
  readonly writes: readonly WriteRecord[];
  /** The number of uncaught exceptions. Each would have ended an application's process. */
  readonly crashes: number;
}

/** A client with a single write mode gets three times as many, so that every client has nine callers. */
const CALLERS_PER_MODE = 3;
const PAUSE_MS = 10;
/** A caller has recovered when a write succeeds that began more than this long after the signal. */
const SETTLED_MS = 300;

/** Writes before and after the signal, until every caller has recovered or `watchMs` has passed. */
export async function failoverTurn(
  job: FailoverJob,
  reportWarm: ReportWarm,
): Promise<FailoverTurn> {
  const kind = writerOf(job.name);
  let crashes = 0;
  process.on("uncaughtException", () => crashes++);
  const writer = await kind.open(job.targets, job.entry);
  const callers = kind.modes.flatMap((mode) =>
    Array.from(
      { length: kind.modes.length === 1 ? CALLERS_PER_MODE * 3 : CALLERS_PER_MODE },
      (_, i) => new Caller(writer, mode, `${mode}${i + 1}`),
    )
  );
  const working = Promise.all(callers.map((caller) => caller.work()));
  await sleep(job.warmUpMs);
  const signalledAt = await reportWarm();
  const switching = job.switchover === undefined
    ? undefined
    : writer.switchover?.(job.switchover.from, job.switchover.to);
  const isSettled = (): boolean =>
    callers.every(({ wroteAt }) => wroteAt > signalledAt + SETTLED_MS);
  while (!isSettled() && instant() < signalledAt + job.watchMs) await sleep(5);
  await switching;
  for (const caller of callers) caller.stop();
  await working;
  // The client is not closed: a server may still be unreachable, and this process exits anyway.
  return { signalledAt, writes: callers.flatMap(({ writes }) => writes), crashes };
}

class Caller {
  readonly writes: WriteRecord[] = [];
  /** The instant at which the last acknowledged write began. */
  wroteAt = 0;
  readonly #writer: Writer;
  readonly #mode: WriteMode;
  readonly #name: string;
  #isStopped = false;

  constructor(writer: Writer, mode: WriteMode, name: string) {
    this.#writer = writer;
    this.#mode = mode;
    this.#name = name;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async work(): Promise<void> {
    for (let turn = 1; !this.#isStopped; turn++) {
      await this.#write(`${this.#name}-${turn}`);
      await sleep(PAUSE_MS);
    }
  }

  async #write(id: string): Promise<void> {
    const calledAt = instant();
    const mode = this.#mode;
    try {
      await this.#writer.write(id, mode);
      this.wroteAt = calledAt;
      this.writes.push({ id, mode, calledAt, endedAt: instant() });
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown.message : String(thrown);
      this.writes.push({ id, mode, calledAt, endedAt: instant(), error });
    }
  }
}
