/** Which calls without an answer are given up and run again, and which keep waiting. */

import { describe, expect, test } from "vitest";
import {
  changed,
  rows,
  type ScriptedConnector,
} from "../../../../adapters/connectors/scripted/mod.ts";
import type { Backend } from "../../../../src/ports/connector.ts";
import { firstOf, READ } from "../../../support/stage/hedge.ts";
import {
  caught,
  errorOf,
  failure,
  next,
  soloStage,
  type Stage,
  stage,
  type StageOptions,
  told,
} from "../../../support/stage/mod.ts";
import { INSERT, promote } from "../../../support/stage/waiting.ts";
import { withReplacedPrimary } from "../role-stages.ts";

const LONG = { timeoutMs: 15_000 };
const NO_RETRY = {
  execution: { retry: { type: "fixed", intervalMs: 0, maxAttempts: 1 } },
} as const;
const REPLICAS = { readPreference: "secondary", balance: firstOf } as const;
const AT_DEADLINE = { kind: "timeout", executed: "unknown" };

/** From now on the server reports this name. */
function name(one: ScriptedConnector, server: string): void {
  const report = one.report.bind(one);
  one.report = () => ({ ...report(), server });
}

/** The server can be asked about its connections, and says this of all of them. */
function reportConnections(one: ScriptedConnector, as: "idle" | "busy"): void {
  const connect = one.connect.bind(one);
  one.renew = () => one;
  one.connect = async (options) => {
    const backend: Backend = {
      received: 0,
      idleAmong: (all) => Promise.resolve(as === "idle" ? all : []),
    };
    return Object.assign(await connect(options), { backend });
  };
}

function runsOn({ statements }: ScriptedConnector, text = READ): number {
  return statements.filter((one) => one === text).length;
}

/** The server takes the statement, never answers it, and answers nothing else for four seconds. */
async function freezeUnder(
  { db, clock }: Pick<Stage, "db" | "clock">,
  one: ScriptedConnector,
  text = READ,
) {
  await clock.runUntil(db.discover());
  next(one, "silence");
  const call = db.query(text, [], LONG);
  let isSettled = false;
  void Promise.allSettled([call]).then(() => isSettled = true);
  await clock.advance(10);
  one.condition = "silent";
  await clock.advance(4_000);
  expect(isSettled).toBe(false);
  one.revive();
  return { call };
}

describe("when a silent endpoint answers again, and a statement on it does not,", () => {
  test("a read runs again if the server has no name", async () => {
    const s = soloStage();
    const { call } = await freezeUnder(s, s.a);
    expect((await s.clock.runUntil(call)).attempts).toBe(2);
  });

  test("a write stays", async () => {
    const s = soloStage();
    const { call } = await freezeUnder(s, s.a, INSERT);
    expect(await errorOf(s, call)).toMatchObject(AT_DEADLINE);
    expect(runsOn(s.a, INSERT)).toBe(1);
  });

  test("a read stays if it may not be retried", async () => {
    const s = soloStage(NO_RETRY);
    const { call } = await freezeUnder(s, s.a);
    expect(await errorOf(s, call)).toMatchObject(AT_DEADLINE);
  });

  test("a read stays if the server says that it works on it", async () => {
    const s = soloStage();
    reportConnections(s.a, "busy");
    const { call } = await freezeUnder(s, s.a);
    expect(await errorOf(s, call)).toMatchObject(AT_DEADLINE);
  });

  test("a read of unknown duration stays on the same server", async () => {
    const s = soloStage();
    name(s.a, "first");
    const { call } = await freezeUnder(s, s.a);
    expect(await errorOf(s, call)).toMatchObject(AT_DEADLINE);
  });

  test("a read that was always fast runs again on the same server", async () => {
    const s = soloStage();
    name(s.a, "first");
    for (let n = 0; n < 40; n++) await s.clock.runUntil(s.db.query(READ));
    const { call } = await freezeUnder(s, s.a);
    expect((await s.clock.runUntil(call)).attempts).toBe(2);
  });

  test("a read without retries fails early if the address leads to another primary", async () => {
    const s = soloStage(NO_RETRY);
    name(s.a, "first");
    const { call } = await freezeUnder(s, s.a);
    name(s.a, "second");
    expect(await errorOf(s, call)).toMatchObject({ kind: "disconnected" });
  });

  describe("and the address leads to another replica,", () => {
    async function moved(options: StageOptions = {}) {
      const s = stage({ ...REPLICAS, ...options });
      s.db.isolate("c");
      name(s.b, "first");
      const { call } = await freezeUnder(s, s.b);
      name(s.b, "second");
      return await s.clock.runUntil(call);
    }

    test("a read runs again", async () => {
      expect(await moved()).toMatchObject({ servedBy: "b", attempts: 2 });
    });

    test("a read stays if it may not be retried", async () => {
      expect(await caught(moved(NO_RETRY))).toMatchObject(AT_DEADLINE);
    });
  });
});

describe("a read-only transaction on a silent primary fails before its deadline", () => {
  async function frozen() {
    const s = stage();
    await s.clock.runUntil(s.db.discover());
    const call = caught(s.db.transaction(async (tx) => {
      await tx.query("select 1");
      s.a.condition = "silent";
      await tx.query(READ);
    }, { readOnly: true, readPreference: "primaryPreferred", attempts: 1 }));
    await s.clock.advance(4_000);
    return { ...s, call };
  }

  test("if another endpoint has become the primary", async () => {
    const s = await frozen();
    promote(s);
    expect(await s.clock.runUntil(s.call, 3_000)).toMatchObject({ kind: "disconnected" });
  });

  test("if its address answers with a newer timeline", async () => {
    const s = await frozen();
    s.a.generation = 2;
    s.a.revive();
    expect(await s.clock.runUntil(s.call, 9_000)).toMatchObject({ kind: "disconnected" });
  });
});

describe("a read without a second copy on a silent replica", () => {
  const ONCE = { hedge: false, timeoutMs: 4_000 } as const;

  test("runs again on the other replica", async () => {
    const s = stage(REPLICAS);
    await s.clock.runUntil(s.db.query(READ));
    s.b.condition = "silent";
    expect((await s.clock.runUntil(s.db.query(READ, [], ONCE))).servedBy).toBe("c");
  });

  test("stays if it may not be retried", async () => {
    const s = stage({ ...REPLICAS, ...NO_RETRY });
    await s.clock.runUntil(s.db.query(READ));
    s.b.condition = "silent";
    expect(await errorOf(s, s.db.query(READ, [], ONCE))).toMatchObject(AT_DEADLINE);
  });

  test("stays if the other replica is suspect", async () => {
    const s = stage({ ...REPLICAS, probe: { fall: 50 }, circuit: { consecutiveFailures: 50 } });
    s.c.die();
    await s.clock.runUntil(s.db.discover());
    await s.clock.runUntil(s.db.query(READ));
    s.b.condition = "silent";
    expect(await errorOf(s, s.db.query(READ, [], ONCE))).toMatchObject(AT_DEADLINE);
    expect(told(s, "retry")).toEqual([]);
  });
});

test("a sent read stays on a silent replica if no other endpoint may get a second copy", async () => {
  const s = await withReplacedPrimary();
  s.a.condition = "silent";
  await s.clock.runUntil(s.db.query(READ));
  s.c.condition = "silent";
  expect(await errorOf(s, s.db.query(READ, [], { timeoutMs: 950 }))).toMatchObject(AT_DEADLINE);
  expect(told(s, "retry")).toEqual([]);
});

test("a write that waits for a connection to a silent primary leaves it unsent", async () => {
  const s = stage({
    pool: { max: 1, acquireTimeoutMs: 20_000 },
    execution: { timeout: { connectionMs: 20_000 } },
  });
  await s.clock.runUntil(s.db.discover());
  s.a.condition = "silent";
  s.a.cut();
  const write = s.db.query(INSERT);
  await s.clock.advance(100);
  promote(s);
  expect((await s.clock.runUntil(write, 8_000)).servedBy).toBe("b");
});

describe("on a connection that its server reports as idle,", () => {
  function dropping(options: StageOptions = {}) {
    const s = soloStage(options);
    reportConnections(s.a, "idle");
    return s;
  }

  test("a read gets a second copy on another replica within half a second", async () => {
    const s = stage(REPLICAS);
    reportConnections(s.b, "idle");
    next(s.b, "silence");
    expect((await s.clock.runUntil(s.db.query(READ), 500)).servedBy).toBe("c");
  });

  test("a read stays if it may not be retried", async () => {
    const s = dropping(NO_RETRY);
    next(s.a, "silence");
    expect(await errorOf(s, s.db.query(READ, [], LONG))).toMatchObject(AT_DEADLINE);
  });

  test("a read stays if it has lost a connection before", async () => {
    const s = dropping();
    next(s.a, failure(), "silence");
    expect(await errorOf(s, s.db.query(READ, [], LONG))).toMatchObject(AT_DEADLINE);
    expect(runsOn(s.a)).toBe(2);
  });

  test("an open transaction stays, although it may run again", async () => {
    const s = dropping();
    const call = s.db.transaction(async (tx) => {
      await tx.query("select 1");
      if (runsOn(s.a) === 0) next(s.a, "silence");
      await tx.query(READ);
    }, { readOnly: true, attempts: 2, ...LONG });
    expect(await errorOf(s, call)).toMatchObject({ code: "DEADLINE" });
    expect(runsOn(s.a)).toBe(1);
  });

  test("a transaction with exactlyOnce runs again if its COMMIT gets no answer", async () => {
    const s = dropping();
    s.a.answer = (text) =>
      text === "commit" && runsOn(s.a, text) === 1
        ? "silence"
        : changed(text.includes("set seen_at") ? 0 : 1);
    const call = s.db.transaction(async (tx) => void await tx.query(INSERT), { exactlyOnce: true });
    await s.clock.runUntil(call, 3_000);
    expect(runsOn(s.a, "commit")).toBe(2);
  });

  test("a write with exactlyOnce runs again", async () => {
    const s = dropping();
    next(s.a, "silence", rows({ outcome: "1" }));
    const write = s.db.query(INSERT, [], { exactlyOnce: true });
    expect((await s.clock.runUntil(write, 3_000)).attempts).toBe(2);
  });
});
