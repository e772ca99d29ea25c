import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../../src/holdfast.ts";
import {
  errorOf,
  failure,
  next,
  shutDown,
  soloStage,
  sqlError,
  type Stage,
  stage,
} from "../../../support/stage/mod.ts";
import { WORDING } from "../../../support/wording.ts";

const REPORT = "select * from report";
const UPDATE = "update report set n = 1";

const CALLS: Record<string, (db: Holdfast) => Promise<unknown>> = {
  read: (db) => db.query(REPORT),
  "idempotent write": (db) => db.query(UPDATE, [], { idempotent: true }),
  batch: (db) => db.batch([{ text: REPORT }]),
  "transaction with a key": (db) => db.transaction((tx) => tx.query(UPDATE), { exactlyOnce: true }),
  "transaction with attempts": (db) =>
    db.transaction((tx) => tx.query(REPORT), { readOnly: true, attempts: 9 }),
};

function runs(...servers: Stage["a"][]): number {
  return servers.flatMap((one) => one.statements).filter((text) => text.includes("report")).length;
}

/** The report runs for `afterMs`; then the server ends all sessions, and is in recovery for `downMs`. */
function crashes(server: Stage["a"], afterMs: number, downMs: number): void {
  const usual = server.answer;
  server.answer = (text, params) => {
    if (!text.includes("report")) return usual(text, params);
    server.clock.after(afterMs, () => {
      server.condition = "refusingLogins";
      server.cut();
      server.clock.after(downMs, () => server.revive());
    });
    return "silence";
  };
}

describe.each([[400, 500], [1, 500], [400, 0]])(
  "a statement that crashes a server after %d ms, for %d ms",
  (afterMs, downMs) => {
    test.each(Object.entries(CALLS))("%s: is sent to two starts of one server", async (_, call) => {
      const s = soloStage();
      await s.clock.runUntil(s.db.query("select 1"));
      crashes(s.a, afterMs, downMs);
      const error = await errorOf(s, call(s.db));
      expect(runs(s.a)).toBe(2);
      expect(error.code).toBe("UNAVAILABLE");
      expect(error.message).toContain(WORDING.suspectedOfCrash);
    });

    test("does not reach the primary after two replicas", async () => {
      const s = stage({ readPreference: "secondaryPreferred" });
      await s.clock.runUntil(s.db.discover());
      for (const server of [s.a, s.b, s.c]) crashes(server, afterMs, downMs);
      await errorOf(s, s.db.query(REPORT));
      expect([runs(s.a), runs(s.b), runs(s.c)]).toEqual([0, 1, 1]);
    });
  },
);

/** The report's first two runs end with `ended` after a second, and connections are refused for another. */
async function restartsTwice(ended: Error, isViaPooler: boolean): Promise<Omit<Stage, "b" | "c">> {
  const s = soloStage();
  const connect = s.a.connect.bind(s.a);
  s.a.connect = async (options) => {
    const connection = await connect(options);
    const run = connection.run.bind(connection);
    connection.run = (...given) => run<never>(...given).catch(() => Promise.reject(ended));
    return Object.assign(connection, { processId: isViaPooler ? undefined : 1 });
  };
  const usual = s.a.answer;
  s.a.answer = (text, params) => {
    if (text !== REPORT || runs(s.a) > 2) return usual(text, params);
    s.clock.after(1_000, () => s.a.die());
    s.clock.after(2_000, () => s.a.revive());
    return "silence";
  };
  await s.clock.runUntil(s.db.query("select 1"));
  return s;
}

test("a crash that a pooler reports is counted", async () => {
  const report = { severity: "FATAL" };
  const ended = failure({
    origin: "server",
    code: "08P01",
    message: "server conn crashed?",
    report,
  });
  const s = await restartsTwice(ended, true);
  expect((await errorOf(s, s.db.query(REPORT))).message).toContain(WORDING.suspectedOfCrash);
});

describe("no crash is counted", () => {
  test.each([
    ["a server", shutDown(), false],
    ["a server behind a pooler", shutDown(), true],
    ["a pooler", failure(), true],
  ])("for clean restarts of %s", async (_, ended, isViaPooler) => {
    const s = await restartsTwice(ended, isViaPooler);
    await s.clock.runUntil(s.db.query(REPORT));
    expect(runs(s.a)).toBe(3);
  });

  test("for idle connections to servers that had died unnoticed", async () => {
    const s = stage({ readPreference: "secondaryPreferred" });
    await s.clock.runUntil(s.db.discover());
    for (const server of [s.b, s.c]) {
      server.condition = "refusing";
      next(server, failure());
    }
    expect(await s.clock.runUntil(s.db.query(REPORT))).toMatchObject({
      servedBy: "a",
      attempts: 3,
    });
  });

  test("for sessions that an administrator ends", async () => {
    const s = soloStage();
    next(s.a, shutDown(), shutDown());
    expect((await s.clock.runUntil(s.db.query(REPORT))).attempts).toBe(3);
  });
});

/** A stage on which the report fails so many times. */
function failing(code: string, routine: string, times = Infinity): ReturnType<typeof soloStage> {
  const s = soloStage();
  const usual = s.a.answer;
  const error = failure({
    origin: "server",
    phase: "answering",
    code,
    connection: "usable",
    report: { severity: "ERROR", routine },
  });
  s.a.answer = (text, params) =>
    text.includes("report") && times-- > 0 ? error : usual(text, params);
  return s;
}

test.each(Object.entries(CALLS))("%s: is repeated after a lock_timeout", async (_, call) => {
  const s = failing("55P03", "ProcessInterrupts", 2);
  await s.clock.runUntil(call(s.db));
  expect(runs(s.a)).toBe(3);
});

describe.each(["55P03", "53100", "53200", "58030", "XX001"])("error %s", (code) => {
  test.each(Object.entries(CALLS))(
    "%s: is repeated only for NOWAIT, if the caller asks",
    async (name, call) => {
      const s = failing(code, "heap_lock_tuple");
      expect((await errorOf(s, call(s.db))).sqlState).toBe(code);
      expect(runs(s.a)).toBe(code === "55P03" && name.endsWith("attempts") ? 9 : 1);
    },
  );
});

test("a read that meets a full disk tries one other server", async () => {
  const s = stage({ readPreference: "secondaryPreferred" });
  await s.clock.runUntil(s.db.discover());
  for (const server of [s.a, s.b, s.c]) next(server, sqlError("53100"));
  expect((await errorOf(s, s.db.query(REPORT))).attempts).toBe(2);
});
