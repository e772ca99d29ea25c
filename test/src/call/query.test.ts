import { describe, expect, test } from "vitest";
import { rows } from "../../../adapters/connectors/scripted/mod.ts";
import {
  AmbiguousWriteError,
  DeadlineError,
  ExhaustedError,
  NoEndpointError,
  ParameterError,
  QueryError,
  UnavailableError,
  UsageError,
} from "../../../src/errors.ts";
import { RetryStrategy } from "../../../src/call/rules/retry-strategy.ts";
import {
  caught,
  errorOf,
  failure,
  next,
  soloStage,
  sqlError,
  stage,
  told,
} from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe("query() routing", () => {
  test("query() runs a read on a replica with the read preference secondary", async () => {
    const s = stage({ readPreference: "secondary" });
    const result = await s.clock.runUntil(s.db.query("select 1"));
    expect(result).toMatchObject({ kind: "rows", attempts: 1 });
    expect(["b", "c"]).toContain(result.servedBy);
  });

  test("query() runs a write on the primary", async () => {
    const s = stage({ readPreference: "secondary" });
    expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("a");
  });

  test("execute() runs a read on the primary as well", async () => {
    const s = stage({ readPreference: "secondary" });
    expect((await s.clock.runUntil(s.db.execute("select 1"))).servedBy).toBe("a");
  });

  test("query() sends a CALL to a replica with intent: read", async () => {
    const s = stage({ readPreference: "secondary" });
    for (const replica of [s.b, s.c]) replica.answer = () => rows({ ok: true });
    const read = await s.clock.runUntil(s.db.query("call report()", [], { intent: "read" }));
    expect(read.servedBy).not.toBe("a");
  });

  test("query() rejects with NoEndpointError if no endpoint has the requested tags", async () => {
    const s = stage();
    const error = await errorOf(
      s,
      s.db.query("select 1", [], { readPreference: { mode: "secondary", tags: { zone: "x" } } }),
    );
    expect(error).toBeInstanceOf(NoEndpointError);
    expect(s.b.statements.length + s.c.statements.length).toBe(0);
  });
});

describe("query() retries", () => {
  test("query() retries a read at once on another endpoint when its connection breaks", async () => {
    const s = stage({ readPreference: "secondary" });
    next(s.b, failure());
    next(s.c, failure());
    const result = await s.clock.runUntil(s.db.query("select 1"));
    expect(result.attempts).toBe(3);
    expect(told(s, "retry")[0]).toMatch(/^[bc] disconnected 1 0$/);
  });

  test("query() never retries a write whose connection broke after it was sent", async () => {
    const s = stage();
    next(s.a, failure());
    const error = await errorOf(s, s.db.query(INSERT));
    expect(error).toBeInstanceOf(AmbiguousWriteError);
    expect(error).toMatchObject({ executed: "unknown", endpoint: "a", attempts: 1 });
    expect(s.a.statements).toEqual([INSERT]);
  });

  test("query() retries an idempotent write when its connection breaks", async () => {
    const s = stage();
    next(s.a, failure());
    const result = await s.clock.runUntil(s.db.query(INSERT, [], { idempotent: true }));
    expect(result.attempts).toBe(2);
    expect(s.a.statements).toEqual([INSERT, INSERT]);
  });

  test("query() reports executed: unknown if an idempotent write loses every response", async () => {
    const s = stage();
    next(s.a, failure(), failure(), failure());
    const error = await errorOf(s, s.db.query(INSERT, [], { idempotent: true }));
    expect(error).toMatchObject({ executed: "unknown", attempts: 3 });
  });

  test("query() retries a write after a serialization failure", async () => {
    const s = stage();
    next(s.a, sqlError("40001"));
    expect((await s.clock.runUntil(s.db.query(INSERT))).attempts).toBe(2);
  });

  test("query() retries a write after a failed connect", async () => {
    const s = stage();
    s.a.die();
    const answer = s.db.query(INSERT);
    await s.clock.advance(4);
    s.a.revive();
    expect((await s.clock.runUntil(answer)).attempts).toBe(2);
    expect(s.a.statements).toEqual([INSERT]);
  });

  test("query() does not retry after a unique violation", async () => {
    const s = stage();
    next(s.a, sqlError("23505", "duplicate key"));
    const error = await errorOf<QueryError>(s, s.db.query(INSERT));
    expect(error).toBeInstanceOf(QueryError);
    expect(error).toMatchObject({ sqlState: "23505", executed: "no", attempts: 1 });
  });

  test("query() stops at maxAttempts when the primary is down", async () => {
    const s = soloStage({ execution: { retry: RetryStrategy.fixed({ intervalMs: 10 }) } });
    s.a.die();
    const error = await errorOf(s, s.db.query(INSERT));
    expect(error).toBeInstanceOf(UnavailableError);
    expect(error).toMatchObject({ attempts: 3, executed: "no" });
  });

  test("query() does not count primary discovery as an attempt", async () => {
    const s = stage({ execution: { retry: RetryStrategy.fixed({ intervalMs: 10 }) } });
    s.a.role = "replica";
    await s.clock.runUntil(s.db.discover());
    s.a.role = "primary";
    await s.clock.advance(1_000);
    next(s.a, ...[1, 2, 3, 4].map(() => sqlError("40001")));
    const error = await errorOf(s, s.db.query(INSERT));
    expect(error).toMatchObject({ code: "CONFLICT", attempts: 3 });
  });

  test("query() stops retrying when the budget is empty", async () => {
    const s = soloStage({ retryBudget: { ratio: 0, minRetriesPerSecond: 0 } });
    next(s.a, failure());
    const error = await errorOf(s, s.db.query("select 1"));
    expect(error).toBeInstanceOf(UnavailableError);
    expect(error.attempts).toBe(1);
    expect(error.message).toContain("budget");
  });
});

describe("query() deadlines", () => {
  test("query() times out with executed: no while it waits for a connection", async () => {
    const s = soloStage();
    s.a.condition = "silent";
    const error = await errorOf<DeadlineError>(s, s.db.query(INSERT, [], { timeoutMs: 70 }));
    expect(error).toBeInstanceOf(DeadlineError);
    expect(error).toMatchObject({ executed: "no", timeoutMs: 70 });
    expect(s.clock.now()).toBe(70);
  });

  test("a sent write that times out is an AmbiguousWriteError", async () => {
    const s = soloStage();
    next(s.a, "silence");
    const error = await errorOf(s, s.db.query(INSERT, [], { timeoutMs: 70 }));
    expect(error).toBeInstanceOf(AmbiguousWriteError);
    expect(s.clock.now()).toBe(70);
    expect(s.a.open, "the connection that still runs it is not reused").toBe(0);
  });

  test("a sent read that times out is a DeadlineError with executed: unknown", async () => {
    const s = soloStage();
    next(s.a, "silence");
    const error = await errorOf(s, s.db.query("select 1", [], { timeoutMs: 70 }));
    expect(error).toBeInstanceOf(DeadlineError);
    expect(error.executed).toBe("unknown");
  });

  test("query() moves a read off an unresponsive endpoint long before its deadline", async () => {
    const s = stage({ readPreference: "secondary", balance: (candidates) => candidates[0]! });
    await s.clock.runUntil(s.db.query("select 1"));
    s.b.condition = "silent";
    const result = await s.clock.runUntil(s.db.query("select 2"));
    expect(result).toMatchObject({ servedBy: "c", attempts: 2 });
    expect(result.elapsedMs).toBeLessThan(3_000);
  });

  test("query() lets a long statement run while its endpoint passes health checks", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    s.a.latencyMs = 20_000;
    const answer = s.db.query("select pg_sleep(20)");
    await s.clock.advance(500);
    s.a.latencyMs = 1;
    expect((await s.clock.runUntil(answer)).attempts).toBe(1);
    expect(told(s, "probe").length).toBeGreaterThan(0);
    expect(told(s, "probe").length).toBeLessThan(6);
  });

  test("query() rejects at once if the queue is full, or after acquireTimeoutMs in the queue", async () => {
    const s = soloStage({ pool: { max: 1, maxQueue: 1, acquireTimeoutMs: 300 } });
    next(s.a, "silence");
    const first = caught(s.db.query("select 1", [], { timeoutMs: 900 }));
    const queued = caught(s.db.query("select 2"));
    const refused = await errorOf(s, s.db.query("select 3"));
    expect(refused).toBeInstanceOf(ExhaustedError);
    expect(s.clock.now()).toBeLessThan(5);
    expect(await s.clock.runUntil(queued)).toBeInstanceOf(ExhaustedError);
    expect((await queued).executed).toBe("no");
    expect(await s.clock.runUntil(first)).toBeInstanceOf(DeadlineError);
  });

  test("a first connect that hangs gives an UnavailableError", async () => {
    const s = soloStage();
    s.a.condition = "silent";
    const write = errorOf(s, s.db.execute("insert into t values (1)"));
    expect(await write).toBeInstanceOf(UnavailableError);
    expect(await write).toMatchObject({ kind: "unavailable", executed: "no", endpoint: "a" });
    expect((await write).message).toContain("no connection");
    // A single endpoint that is silent counts as such: the look's failure, not each caller's.
    expect(s.db.stats().endpoints[0]?.health).not.toBe("alive");
  });

  test("a connect slower than acquireTimeoutMs serves the call's second attempt", async () => {
    const s = soloStage({ pool: { acquireTimeoutMs: 300 } });
    s.a.pass = () => new Promise((resolve) => s.clock.after(500, resolve));
    const result = await s.clock.runUntil(s.db.execute("insert into t values (1)"));
    expect(result.attempts).toBe(2);
    await s.clock.advance(5_000);
    expect(s.db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
  });
});

describe("query() with invalid input", () => {
  test("query() rejects a wrong number of parameters without connecting", async () => {
    const s = stage();
    const error = await errorOf<ParameterError>(s, s.db.query("select ?, ?", [1]));
    expect(error).toBeInstanceOf(ParameterError);
    expect(error).toMatchObject({ expected: 2, given: 1 });
    expect(s.a.connects).toBe(0);
  });

  test.each(["begin", "START TRANSACTION", "commit", "rollback"])(
    "query() rejects the transaction command %s without connecting",
    async (text) => {
      const s = stage();
      expect(await errorOf(s, s.db.query(text))).toBeInstanceOf(UsageError);
      expect(s.a.connects).toBe(0);
    },
  );

  test("errors and events hide a parameter value that the database's message quotes", async () => {
    const s = stage();
    next(s.a, sqlError("22P02", 'invalid input syntax for type integer: "hunter2-secret"'));
    const error = await errorOf(s, s.db.query("insert into t values (?)", ["hunter2-secret"]));
    expect(JSON.stringify([error.message, error, s.events])).not.toContain("hunter2");
  });
});
