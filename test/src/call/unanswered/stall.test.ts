/** A server that stalls, or whose logins are slow, in virtual time and with default options. */

import { describe, expect, test } from "vitest";
import { silentFailure } from "../../../../adapters/connectors/scripted/condition.ts";
import type { ScriptedConnector } from "../../../../adapters/connectors/scripted/mod.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import { RequestPlatform } from "../../../support/request-platform.ts";
import { all, requests, requestStage } from "../../../support/stage/request.ts";
import { soloStage, stage, told } from "../../../support/stage/mod.ts";

const DEFAULTS = { probe: {} };
const INSERT = "insert into t values (1)";
const PRIMARY = { readPreference: "primary" } as const;

/** Lets a test delay the server's logins and answers. `select slow` takes 8 s. */
function control(server: ScriptedConnector) {
  const { clock } = server;
  const state = { loginMs: 0, frozenUntil: 0, name: "first" };
  const frozenMs = () => Math.max(0, state.frozenUntil - clock.now());
  const connect = server.connect.bind(server);
  const serve = server.serve.bind(server);
  const report = server.report.bind(server);
  const { answer } = server;
  let workMs = 0;
  server.renew = () => server;
  server.report = () => ({ ...report(), server: state.name });
  server.answer = (text, params) => {
    workMs = text === "select slow" ? 8_000 : 0;
    return answer(text, params);
  };
  server.serve = (answered) => {
    const timer = clock.after(frozenMs() + workMs, () => serve(answered));
    workMs = 0;
    return () => timer.cancel();
  };
  server.connect = async (options) => {
    const [ms, limitMs] = [frozenMs() + state.loginMs, options?.timeoutMs ?? Infinity];
    await server.wait(Math.min(ms, limitMs));
    if (ms > limitMs) throw silentFailure();
    return Object.assign(await connect(options), { onNotification: undefined });
  };
  return state;
}

const WORK: Record<string, (db: Holdfast, freeze: () => void) => Promise<unknown>> = {
  "a read": (db, freeze) => {
    freeze();
    return db.query("select 2", [], PRIMARY);
  },
  "a transaction": (db, freeze) =>
    db.transaction(async (tx) => {
      await tx.execute(INSERT);
      freeze();
      await tx.query("select 2");
    }),
  "a reserved connection": async (db, freeze) => {
    await using reserved = await db.reserve();
    await reserved.execute(INSERT);
    freeze();
    await reserved.query("select 2");
  },
};

describe.each([["one endpoint", soloStage], ["three endpoints", stage]])("%s", (_, create) => {
  async function used() {
    const s = create(DEFAULTS);
    const server = control(s.a);
    await s.clock.runUntil(s.db.execute(INSERT));
    await s.clock.advance(100);
    const runs = (text: string) => s.a.statements.filter((one) => one === text).length;
    return { ...s, server, runs };
  }

  describe.each([3_000, 5_000, 20_000])("a stall of %i ms", (stallMs) => {
    test.each(Object.entries(WORK))("%s goes on, and new calls follow at once", async (_, work) => {
      const { db, clock, server, runs } = await used();
      const running = work(db, () => server.frozenUntil = clock.now() + stallMs);
      await clock.advance(stallMs - 500);
      await clock.runUntil(Promise.all([running, db.execute(INSERT), db.execute(INSERT)]));
      expect(clock.now() - server.frozenUntil).toBeLessThan(20);
      expect(runs("select 2")).toBe(1);
      expect(db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
    });
  });

  test.each([40_000, 90_000, 300_000])(
    "calls succeed right after a stall of %i ms",
    async (stallMs) => {
      const { db, clock, server } = await used();
      server.frozenUntil = clock.now() + stallMs;
      while (clock.now() <= server.frozenUntil) {
        db.execute(INSERT).catch(() => {});
        await clock.advance(250);
      }
      expect((await clock.runUntil(db.execute(INSERT))).elapsedMs).toBeLessThan(20);
    },
  );

  test("a listener keeps its connection through a stall", async () => {
    const { db, clock, server, runs } = await used();
    await clock.runUntil(db.listen("jobs", () => {}));
    server.frozenUntil = clock.now() + 25_000;
    await clock.advance(40_000);
    expect(runs('listen "jobs"')).toBe(1);
  });

  test.each(["slow", "hanging", "refused"])(
    "%s logins end no read, and a call takes its connection",
    async (how) => {
      const { db, a, clock, server, runs } = await used();
      if (how === "refused") a.condition = "refusing";
      else server.loginMs = how === "slow" ? 3_000 : Infinity;
      const startedAt = clock.now();
      const reads = Array.from({ length: a.open }, () => db.query("select slow", [], PRIMARY));
      await clock.advance(6_000);
      await clock.runUntil(Promise.all([...reads, db.execute(INSERT)]));
      expect(clock.now() - startedAt).toBeLessThan(8_020);
      expect(runs("select slow")).toBe(reads.length);
    },
  );

  test("a read follows its address to another server on the same timeline", async () => {
    const { db, clock, server } = await used();
    server.frozenUntil = clock.now() + 60_000;
    const read = db.query("select 2", [], PRIMARY);
    await clock.advance(4_000);
    Object.assign(server, { frozenUntil: 0, name: "second" });
    expect((await clock.runUntil(read)).elapsedMs).toBeLessThan(7_000);
  });
});

test.each([3_000, 4_800])(
  "a login of %i ms serves its call, and takes no endpoint down",
  async (loginMs) => {
    const s = soloStage(DEFAULTS);
    const server = control(s.a);
    await s.clock.runUntil(s.db.execute(INSERT));
    await s.clock.advance(100);
    s.a.cut();
    server.loginMs = loginMs;
    expect((await s.clock.runUntil(s.db.execute(INSERT))).elapsedMs).toBeLessThan(loginMs + 20);
    expect(told(s, "circuit")).toEqual([]);
  },
);

test("the first transaction of an isolate goes on after a stall", async () => {
  const place = new RequestPlatform();
  const { db, a, clock } = requestStage(place);
  const server = control(a);
  await all(
    place,
    requests(place, db, 1, (session) =>
      session.transaction(async (tx) => {
        await tx.execute(INSERT);
        server.frozenUntil = clock.now() + 8_000;
        await tx.execute(INSERT);
      })),
  );
  expect(clock.now() - server.frozenUntil).toBeLessThan(20);
});

test("calls in a pool's queue share one health check a second", async () => {
  const s = soloStage({ pool: { max: 1 } });
  control(s.a);
  const calls: Promise<unknown>[] = [s.db.query("select slow")];
  for (let n = 0; n < 100; n++) {
    calls.push(s.db.execute(INSERT));
    await s.clock.advance(10);
  }
  await s.clock.runUntil(Promise.all(calls));
  expect(told(s, "probe").length).toBeLessThan(10);
});

test("without timers, a read on a frozen primary finds the next primary by itself", async () => {
  const { db, a, b, clock } = stage({}, { background: false });
  await clock.runUntil(db.discover());
  a.condition = "silent";
  const read = db.query("select 2", [], PRIMARY);
  await clock.advance(4_000);
  Object.assign(b, { role: "primary", generation: 2 });
  const { servedBy, elapsedMs } = await clock.runUntil(read);
  expect(servedBy).toBe("b");
  expect(elapsedMs).toBeLessThan(5_500);
});

test.each([1, 2])(
  "a transaction with %i attempts leaves a stalled replica only if it may run again",
  async (attempts) => {
    const { db, b, clock } = stage({ ...DEFAULTS, balance: ([first]) => first! });
    const server = control(b);
    await clock.runUntil(db.discover());
    const { servedBy } = await clock.runUntil(db.transaction(async (tx) => {
      await tx.query("select 1");
      server.frozenUntil ||= clock.now() + 5_000;
      return await tx.query("select 2");
    }, { readOnly: true, readPreference: "secondary", attempts }));
    expect(servedBy).toBe(attempts === 1 ? "b" : "c");
  },
);
