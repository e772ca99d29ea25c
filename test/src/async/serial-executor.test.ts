import { expect, test } from "vitest";
import { SerialExecutor } from "../../../src/async/serial-executor.ts";

test("run() executes at once, and queues nested calls without growing the stack", () => {
  const done: number[] = [];
  const turns = new SerialExecutor<number>((n) => {
    done.push(n);
    if (n < 50_000) turns.run(n + 1);
    // Not inside it: that stack would be fifty thousand calls deep.
    expect(done.at(-1)).toBe(n);
  }, () => {});
  turns.run(0);
  expect(done.length).toBe(50_001);
  turns.run(60_000);
  expect(done.at(-1)).toBe(60_000);
});

test("deferIfBusy() runs the deferred callback once, after all queued tasks", () => {
  const told: string[] = [];
  const turns = new SerialExecutor<string>((what) => {
    if (what === "first") turns.run("second");
    told.push(`${what}, put off: ${turns.deferIfBusy()}`);
  }, () => told.push("after"));
  expect(turns.deferIfBusy()).toBe(false);
  turns.run("first");
  expect(told).toEqual(["first, put off: true", "second, put off: true", "after"]);
});

test("run() still works after a task threw", () => {
  const done: string[] = [];
  const turns = new SerialExecutor<string>((what) => {
    if (what === "bad") throw new Error("bad");
    done.push(what);
  }, () => {});
  expect(() => turns.run("bad")).toThrow("bad");
  turns.run("good");
  expect(done).toEqual(["good"]);
});
