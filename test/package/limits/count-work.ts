/**
 * A program that prints the work of one client's operations as JSON: calls of JavaScript functions, promises, and statements
 * that the server runs. Its arguments are the client's name, and the URLs.
 *
 * The counts repeat on a busy machine. The clock advances by operations, so the client's choices do not depend on the load,
 * and V8 has to run without its optimising compilers, which inline calls.
 */

import { createHook } from "node:async_hooks";
import { Session } from "node:inspector/promises";
import { Socket } from "node:net";

const OPERATION_MS = 0.01;
/** holdfast treats its first 2,048 texts differently from the later ones. */
const FIRST_TEXTS = 2_200;
const WARM_UP = 96;
const ROUNDS = 5;
const PER_ROUND = 32;

/** Replaces the clocks and `setTimeout`. The returned function lets the time of one operation pass. */
function stopTime(): () => void {
  const [started, date, { setTimeout: real }] = [performance.now(), Date.now(), globalThis];
  const timers = new Map<NodeJS.Timeout, { readonly at: number; readonly wake: () => void }>();
  let now = 0;
  performance.now = () => started + now;
  Date.now = () => date + Math.floor(now);
  Object.assign(globalThis, {
    setTimeout(wake: () => void, ms = 0) {
      // A real timer that never fires. Node keeps a list for each duration, so that stays distinct.
      const timer = real(wake, 1e9 + Math.round(ms) % 1e9);
      if (ms < 200) timers.set(timer, { at: now + ms, wake });
      return timer;
    },
  });
  return () => {
    now += OPERATION_MS;
    for (const [timer, { at, wake }] of timers) {
      if (at >= now || !timers.delete(timer) || Reflect.get(timer, "_destroyed")) continue;
      clearTimeout(timer);
      wake();
    }
  };
}

/** The Execute and Query messages in what a client has written. */
function statementsIn(bytes: Buffer): number {
  let count = 0;
  for (let at = 0; at < bytes.length; at += 1 + bytes.readInt32BE(at + 1)) {
    if (/[EQ]/.test(bytes.toString("latin1", at, at + 1))) count++;
  }
  return count;
}

const inspector = new Session();
inspector.connect();
await inspector.post("Profiler.enable");
await inspector.post("Profiler.startPreciseCoverage", { callCount: true });
const tick = stopTime();
const { CLIENTS } = await import("./operations.ts");
const [client = "", ...urls] = process.argv.slice(2);
const operations = CLIENTS[client]?.(urls) ?? {};

let id = 0;
async function repeat(name: string, times: number): Promise<void> {
  for (; times > 0; times--) {
    tick();
    await operations[name]?.(1_000 + id++ % 9_000);
  }
}

/** The calls since it was last asked, without those of this folder's files. */
async function takeCalls(): Promise<number> {
  const { result } = await inspector.post("Profiler.takePreciseCoverage");
  return result.filter(({ url }) => !/\/(?:count-work|operations)\.ts$/.test(url))
    .flatMap(({ functions }) => functions).reduce(
      (sum, { ranges }) => sum + (ranges[0]?.count ?? 0),
      0,
    );
}

/** Promises and statements have a run of their own, because counting them takes calls. */
async function measure(name: string): Promise<number[]> {
  await takeCalls();
  const overhead = await takeCalls();
  await repeat(name, PER_ROUND);
  const calls = await takeCalls() - overhead;

  let promises = 0;
  const written: Buffer[] = [];
  const { write } = Socket.prototype as { write: (...args: unknown[]) => boolean };
  Socket.prototype.write = function (bytes: Uint8Array, ...rest: unknown[]) {
    written.push(Buffer.from(bytes));
    return write.call(this, bytes, ...rest);
  };
  const hook = createHook({ init: (_, type) => void (type === "PROMISE" && promises++) }).enable();
  await repeat(name, PER_ROUND);
  hook.disable();
  Socket.prototype.write = write;
  return [calls, promises, statementsIn(Buffer.concat(written))];
}

const work: Record<string, number[]> = {};
for (const name of Object.keys(operations)) {
  await repeat(name, name === "new text" ? FIRST_TEXTS : WARM_UP);
  const rounds: number[][] = [];
  while (rounds.length < ROUNDS) rounds.push(await measure(name));
  const median = (at: number): number =>
    rounds.map((round) => round[at] ?? NaN).sort((a, b) => a - b)[ROUNDS >> 1] ?? NaN;
  work[name] = [0, 1, 2].map((at) => Math.round(median(at) / PER_ROUND));
}
process.stdout.write(JSON.stringify(work), () => process.exit());
