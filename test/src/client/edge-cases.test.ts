/** What a hunt for double writes, wrong breakers and hangs found; each failed before it was mended. */

import process from "node:process";
import { describe, expect, test, vi } from "vitest";
import { readOnlyRefusal, ScriptedConnection } from "../../../adapters/connectors/scripted/mod.ts";
import { Failure } from "../../../src/model/failure.ts";
import { errorOf, failure, next, soloStage, sqlError, stage } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

/** "Too many connections", as a server says it to one more connect. */
const FULL = new Failure({
  origin: "server",
  phase: "connecting",
  code: "53300",
  message: "sorry, too many clients already",
  connection: "broken",
  report: { severity: "FATAL" },
});

describe("query() on a server at max_connections", () => {
  test("query() waits for the open connections, and the circuit stays closed", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    vi.spyOn(s.a, "connect").mockRejectedValue(FULL);
    const calls = Array.from({ length: 40 }, () => s.db.query("select 1"));
    const results = await s.clock.runUntil(Promise.all(calls));
    expect(results.map(({ attempts }) => attempts)).toEqual(calls.map(() => 1));
    expect(s.db.stats().endpoints[0]?.circuit).toBe("closed");
  });

  test("query() fails as overloaded if no connection is open", async () => {
    const s = soloStage();
    vi.spyOn(s.a, "connect").mockRejectedValue(FULL);
    expect(await errorOf(s, s.db.query("select 1"))).toMatchObject({ kind: "overloaded" });
  });
});

describe("query() and statement errors", () => {
  test("an out-of-memory error does not open the endpoint's circuit", async () => {
    const s = soloStage();
    next(s.a, ...Array.from({ length: 9 }, () => sqlError("53200", "out of shared memory")));
    for (let i = 0; i < 3; i++) await errorOf(s, s.db.query("select 1"));
    expect(s.db.stats().endpoints[0]?.circuit).toBe("closed");
  });

  test("query() never prepares a CALL, because a stale prepared statement would be rerun", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    const run = vi.spyOn(ScriptedConnection.prototype, "run");
    await s.clock.runUntil(s.db.query("call p()"));
    await s.clock.runUntil(s.db.query("select 2"));
    expect(run.mock.calls.map((call: readonly unknown[]) => [call[0], call[2]])).toEqual([
      ["call p()", { prepare: false, safety: "write" }],
      ["select 2", { prepare: true, safety: "read" }],
    ]);
    run.mockRestore();
  });

  test("query() redacts the failing row in the detail of a constraint violation", async () => {
    const s = soloStage();
    next(
      s.a,
      failure({
        origin: "server",
        phase: "answering",
        code: "23514",
        message: 'new row for relation "t" violates check constraint "c"',
        connection: "usable",
        report: { severity: "ERROR", detail: "Failing row contains (7, 1970-01-01 00:00:00, x)." },
      }),
    );
    const error = await errorOf(s, s.db.query("insert into t values (?)", [new Date(0)]));
    expect(error).toMatchObject({ detail: "Failing row contains (…)." });
  });
});

describe("query() and a session that made itself read-only", () => {
  test("query() rejects a write with 25006, and the primary keeps its role", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    next(s.a, readOnlyRefusal(), readOnlyRefusal(), readOnlyRefusal());
    const error = await errorOf(s, s.db.query(INSERT));
    expect(error).toMatchObject({ code: "QUERY", sqlState: "25006", executed: "no" });
    expect(s.db.stats().primary).toBe("a");
    expect(s.events.filter(({ type }) => type === "role")).toEqual([]);
  });
});

describe("failover() with work in progress on the old primary", () => {
  test("an open transaction does not commit after the failover", async () => {
    const s = stage();
    await s.clock.runUntil(s.db.discover());
    s.b.generation = 1;
    const error = await errorOf(
      s,
      s.db.transaction(async (tx) => {
        await tx.query(INSERT);
        await s.db.failover("a", "b");
      }),
    );
    expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
    expect(s.a.statements).not.toContain("commit");
  });

  test("failover() waits for a running write before it promotes", async () => {
    const s = stage();
    await s.clock.runUntil(s.db.query(INSERT));
    s.a.latencyMs = 100;
    const write = s.db.query(INSERT);
    const failover = s.db.failover("a", "b");
    const order: string[] = [];
    await s.clock.runUntil(Promise.all([
      write.then(({ servedBy }) => order.push(`written on ${servedBy}`)),
      failover.then(() => order.push("promoted")),
    ]));
    expect(order).toEqual(["written on a", "promoted"]);
  });
});

describe("an aborted transaction()", () => {
  test("a callback that continues after the abort causes no unhandled rejection", async () => {
    const s = soloStage();
    const controller = new AbortController();
    const unhandled = vi.fn<() => void>();
    process.on("unhandledRejection", unhandled);
    const error = await errorOf(
      s,
      s.db.transaction(async (tx) => {
        controller.abort();
        await tx.query(INSERT);
      }, { signal: controller.signal }),
    );
    await new Promise((resolve) => setImmediate(resolve));
    process.off("unhandledRejection", unhandled);
    expect(error.code).toBe("ABORTED");
    expect(unhandled).not.toHaveBeenCalled();
  });
});

describe("CircuitOpenError", () => {
  test("names only eligible endpoints, and has no retryAfterMs if they were isolated manually", async () => {
    const s = stage({ readPreference: "secondary" });
    s.db.isolate("b");
    s.db.isolate("c");
    const error = await errorOf(s, s.db.query("select 1"));
    expect(error.code).toBe("CIRCUIT_OPEN");
    expect(error.message).not.toContain("a (primary)");
    expect(error.retryAfterMs).toBeUndefined();
  });
});

describe("a connection that the server closes while idle in a transaction", () => {
  test("fails the transaction without opening the circuit", async () => {
    const s = soloStage();
    for (let i = 0; i < 6; i++) {
      const error = await errorOf(
        s,
        s.db.transaction(async (tx) => {
          await tx.query("select 1");
          s.a.cut();
          await tx.query("select 2");
        }),
      );
      expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
    }
    expect(s.db.stats().endpoints[0]?.circuit).toBe("closed");
  });
});
