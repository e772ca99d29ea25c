/** How long the list of an async function delays the commit. */

import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { expect, expectTypeOf, onTestFinished, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import type { Transaction } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { next, soloStage, sqlError } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

test.each([[60_000, 1_000], [400, 100]])(
  "with a timeout of %i ms, a promise that waits for the commit delays it by %i ms",
  async (timeoutMs, delayMs) => {
    const { db, clock } = soloStage();
    const list = [new Promise(() => {})];
    let returnedAt = 0;
    const committed = db.transaction(async (tx) => {
      await tx.query(INSERT);
      returnedAt = clock.now();
      return list;
    }, { timeoutMs });
    expect(await clock.runUntil(committed)).toBe(list);
    expect(clock.now() - returnedAt).toBeCloseTo(delayMs, -2);
  },
);

test("a promise that is left behind gets a warning, also beside an observer", async () => {
  const lines: string[] = [];
  const runtime = { ...virtualRuntime(), warn: (line: string) => void lines.push(line) };
  const endpoints = [{ id: "a", role: "primary", connector: scripted() }] as const;
  const db = createHoldfastOn(runtime, { endpoints, observer: () => {} });
  void await runtime.clock.runUntil(db.transaction(async (tx) => [tx.query(INSERT)]));
  expect(lines).toEqual([]);
  void await runtime.clock.runUntil(db.transaction(async () => [new Promise(() => {})]));
  expect(lines).toEqual([expect.stringContaining("Promise.all(list)")]);
});

test.each<[string, (late: Promise<unknown>) => unknown, string[]]>([
  ["is an unhandled rejection", () => {}, ["CLOSED"]],
  ["goes only to a later catch()", (late) => late.catch(String), []],
  ["goes only to a later await", (late) => (async () => await late)().catch(String), []],
  ["goes only to a later allSettled()", (late) => Promise.allSettled([late]), []],
])("the error of a promise that is left behind %s", async (_, handle, expected) => {
  const unhandled: unknown[] = [];
  const listener = (error: { code: string }) => unhandled.push(error.code);
  process.on("unhandledRejection", listener);
  onTestFinished(() => void process.off("unhandledRejection", listener));
  const { db, clock } = soloStage();
  const service = new Promise<void>((resolve) => clock.after(6_000, resolve));
  const [late] = await clock.runUntil(
    db.transaction(async (tx) => [service.then(() => tx.query(INSERT))] as const),
  );
  void handle(late);
  await clock.runUntil(service);
  await setImmediate();
  expect(unhandled).toEqual(expected);
});

test("a result of the type any is no list, and a generic list keeps its type", () => {
  const { db } = soloStage();
  expectTypeOf(() => db.transaction(() => JSON.parse("1"))).returns.resolves.toBeAny();
  expectTypeOf(() => db.session().transaction(() => JSON.parse("1"))).returns.resolves.toBeAny();
  const all = <List extends unknown[]>(
    work: (tx: Transaction) => List,
  ): Promise<{ [At in keyof List]: Awaited<List[At]> }> => db.transaction(work);
  expectTypeOf(() => all(() => [Promise.resolve(1)])).returns.resolves.toEqualTypeOf<number[]>();
});

test("a list is awaited for as long as its statements go on", async () => {
  const { db, clock, a } = soloStage();
  const outcome = db.transaction(async (tx) =>
    [1, 2, 3, 4].map(async (n) => {
      await new Promise<void>((resolve) => clock.after(n * 900, resolve));
      if (n === 4) next(a, sqlError("23505"));
      await tx.query(INSERT);
    })
  );
  await expect(clock.runUntil(outcome)).rejects.toMatchObject({ sqlState: "23505" });
});

test("a failure rolls back, also beside a promise that never settles", async () => {
  const { db, clock } = soloStage();
  const outcome = db.transaction(async (
    tx,
  ) => [new Promise(() => {}), tx.sql`select ${undefined}`]);
  await expect(clock.runUntil(outcome)).rejects.toMatchObject({ code: "PARAMETER" });
});

test("an abort during the wait commits nothing", async () => {
  const { db, clock } = soloStage();
  const controller = new AbortController();
  clock.after(500, () => controller.abort());
  const outcome = db.transaction(async (tx) => [tx.query(INSERT), new Promise(() => {})], {
    signal: controller.signal,
  });
  await expect(clock.runUntil(outcome)).rejects.toMatchObject({ code: "ABORTED", executed: "no" });
});
