/** Sessions that only read because their role, or their server, did when they began. */

import { expect, test } from "vitest";
import { readOnlyRefusal } from "../../../adapters/connectors/scripted/mod.ts";
import { errorOf, soloStage, stage, told } from "../../support/stage/mod.ts";
import { INSERT, promote } from "../../support/stage/waiting.ts";

/** `alter role app set default_transaction_read_only`: sessions keep what held when they began. */
function role(s: ReturnType<typeof soloStage>): { onlyReads: boolean } {
  const now = { onlyReads: false };
  const connect = s.a.connect.bind(s.a);
  s.a.connect = async (options) => {
    const connection = await connect(options);
    const { onlyReads } = now;
    const run = connection.run.bind(connection);
    return Object.assign(connection, {
      onlyReads,
      run: (...call: Parameters<typeof run>) =>
        onlyReads && call[0] === INSERT ? Promise.reject(readOnlyRefusal()) : run(...call),
    });
  };
  return now;
}

test("a busy pool replaces read-only sessions as soon as new sessions can write", async () => {
  const s = soloStage();
  const app = role(s);
  app.onlyReads = true;
  const failures: number[] = [];
  let written = 0;
  const isOver = 20_000;
  const callers = Promise.all([1, 2, 3].map(async () => {
    while (s.clock.now() < isOver) {
      await s.db.query(INSERT).then(() => written++, () => failures.push(s.clock.now()));
      await new Promise<void>((go) => s.clock.after(10, go));
    }
  }));
  await s.clock.advance(1_500);
  app.onlyReads = false;
  await s.clock.runUntil(callers);
  expect(written).toBeGreaterThan(1_000);
  expect(Math.max(...failures)).toBeLessThan(1_520);
  expect(told(s, "connection")).toContain("a closed only reads");
});

test("a long read-only period costs at most a login a second, and its end is seen in a second", async () => {
  const s = soloStage();
  const app = role(s);
  app.onlyReads = true;
  const beganWith = s.a.connects;
  for (let n = 0; n < 3_600; n++) {
    await errorOf(s, s.db.query(INSERT));
    await s.clock.advance(500);
  }
  expect(s.a.connects - beganWith).toBeLessThan(2_000);
  app.onlyReads = false;
  // It may still be refused, by what was heard less than a second ago.
  await s.clock.runUntil(s.db.query(INSERT).catch(() => {}));
  await s.clock.advance(1_000);
  expect((await s.clock.runUntil(s.db.query(INSERT), 50)).servedBy).toBe("a");
});

test("a transaction skips a read-only session if a new session can write", async () => {
  const s = soloStage();
  const app = role(s);
  app.onlyReads = true;
  await s.clock.runUntil(s.db.query("select 1"));
  app.onlyReads = false;
  let runs = 0;
  await s.clock.runUntil(s.db.transaction(async (tx) => {
    runs++;
    await tx.query(INSERT);
  }));
  expect(runs).toBe(1);
});

test("a read-only error starts discovery, and the write goes to the new primary", async () => {
  const s = stage({ probe: { intervalMs: 10_000 } });
  await s.clock.runUntil(s.db.query(INSERT));
  await s.clock.advance(1_000);
  const { answer } = s.a;
  s.a.answer = (text, params) => text === INSERT ? readOnlyRefusal() : answer(text, params);
  promote(s);
  const beganAt = s.clock.now();
  expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("b");
  expect(s.clock.now() - beganAt).toBeLessThan(50);
});
