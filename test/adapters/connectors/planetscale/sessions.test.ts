import { expect, test } from "vitest";
import {
  leavesNoSessionState,
  SessionCache,
} from "../../../../adapters/connectors/planetscale/sessions.ts";
import { stepOf } from "../../../../adapters/connectors/planetscale/transaction-step.ts";

test("cached sessions are returned once each, newest first, and never after they expire", () => {
  let now = 0;
  const sessions = new SessionCache(() => now);
  expect(sessions.acquire()).toBeUndefined();
  sessions.release("a");
  now = 4_000;
  sessions.release("b");
  expect([sessions.acquire(), sessions.acquire(), sessions.acquire()]).toEqual([
    "b",
    "a",
    undefined,
  ]);
  sessions.release("c");
  now = 10_000;
  expect(sessions.acquire()).toBeUndefined();
});

test("of 100 released sessions, 16 are cached", () => {
  const sessions = new SessionCache(() => 0);
  for (let i = 0; i < 100; i++) sessions.release(i);
  const kept = Array.from({ length: 100 }, () => sessions.acquire()).filter((one) =>
    one !== undefined
  );
  expect(kept).toHaveLength(16);
});

test.each([
  ["select 1", true],
  ["select @@global.read_only", true],
  ["show replica status", true],
  ["select @a", false],
  ["select a := 1", false],
  ["select get_lock('a', 1)", false],
  ["select 1 into outfile 'x'", false],
  ["/** a */ select 1", true],
  ["set @@x = 1", false],
  ["insert into t values (1)", false],
])("%s leaves no session state: %s", (text, expected) => {
  expect(leavesNoSessionState(text)).toBe(expected);
});

test.each([
  ["begin", "begins"],
  [" /* c */ -- d\n START  TRANSACTION read only", "begins"],
  ["commit", "commits"],
  ["COMMIT AND CHAIN", "commits"],
  ["rollback", "rolls back"],
  ["rollback work", "rolls back"],
  ["rollback to savepoint a", "rolls back part"],
  ["rollback work to a", "rolls back part"],
  ["rollback /* a */ to a", "rolls back part"],
  ["start /* a */ transaction", "begins"],
  ["; commit", "commits"],
  ["create /* a */ temporary table t (a int)", undefined],
  ["/** a */ create table t (a int)", "commits first"],
  ["beginning", undefined],
  ["savepoint a", undefined],
  ["select 'commit'", undefined],
])("the effect of %s on the transaction is: %s", (text, expected) => {
  expect(stepOf(text)).toBe(expected);
  expect(stepOf(`/* ${"long ".repeat(1_000)}*/ ${text}`)).toBe(expected);
});
