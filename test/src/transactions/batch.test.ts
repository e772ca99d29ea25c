import { describe, expect, test } from "vitest";
import type { Reply, ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import type { BatchStatement } from "../../../src/options/batch.ts";
import { AmbiguousWriteError, ConflictError, QueryError } from "../../../src/errors.ts";
import { sql } from "../../../src/statement/sql-tag.ts";
import { caught, errorOf, failure, soloStage, sqlError, stage } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

/** Answers so to one text, as often as said; the rest as usual. */
function fails(connector: ScriptedConnector, text: string, reply: Reply, times = Infinity): void {
  const usual = connector.answer;
  let left = times;
  connector.answer = (asked, params) => asked === text && left-- > 0 ? reply : usual(asked, params);
}

describe("batch() on a connector that sends statements one by one", () => {
  test("runs the statements in order between BEGIN and COMMIT", async () => {
    const s = soloStage();
    const batch: BatchStatement[] = [
      { text: "insert into t values (?)", params: [7] },
      sql`select ${1}`,
      "select 2",
    ];
    const results = await s.clock.runUntil(s.db.batch(batch));
    expect(s.a.statements).toEqual([
      "begin",
      "insert into t values ($1)",
      "select $1",
      "select 2",
      "commit",
    ]);
    expect(results).toHaveLength(3);
    expect(results[1]).toMatchObject({ kind: "rows", rows: [{ ok: true }], servedBy: "a" });
  });

  test("refuses promises, and says that their statements may have run", async () => {
    const s = soloStage();
    const running = s.db.query(INSERT);
    expect(await errorOf(s, s.db.batch([running as never]))).toMatchObject({
      code: "OPTION",
      executed: "unknown",
    });
    await s.clock.runUntil(running);
    expect(s.a.statements).toEqual([INSERT]);
  });

  test("can use its own session state, but is rejected if that state is its only effect", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.batch(["select set_config('a.b', 'c', true)", "select 1"]));
    await s.clock.runUntil(s.db.batch([INSERT, "select lastval()"]));
    const before = s.a.statements.length;
    const lost = await errorOf(s, s.db.batch(["listen news", "select pg_advisory_lock(1)"]));
    expect(lost).toMatchObject({ code: "USAGE", executed: "no" });
    expect(s.a.statements).toHaveLength(before);
  });

  test("runs again after a lost COMMIT only if it is idempotent", async () => {
    const s = soloStage();
    fails(s.a, "commit", failure(), 1);
    await s.clock.runUntil(s.db.batch([INSERT, INSERT], { idempotent: true }));
    expect(s.a.statements.filter((text) => text === "commit")).toHaveLength(2);
    fails(s.a, "commit", failure(), 1);
    expect(await errorOf(s, s.db.batch([INSERT, INSERT]))).toMatchObject({ executed: "unknown" });
    expect(s.a.statements.filter((text) => text === "commit")).toHaveLength(3);
  });

  test("rolls back on an error, which has the index of the failed statement", async () => {
    const s = soloStage();
    fails(s.a, "select 2", sqlError("22012"));
    const error = await errorOf<QueryError>(s, s.db.batch([INSERT, "select 2", "select 3"]));
    expect(error).toBeInstanceOf(QueryError);
    expect(error).toMatchObject({ statement: 1, executed: "no", sqlState: "22012" });
    expect(s.a.statements).toEqual(["begin", INSERT, "select 2", "rollback"]);
  });

  test("is retried as a whole after a serialization failure", async () => {
    const s = soloStage();
    fails(s.a, "select 2", sqlError("40001"), 1);
    expect(await s.clock.runUntil(s.db.batch([INSERT, "select 2"]))).toHaveLength(2);
    expect(s.a.statements.filter((text) => text === INSERT)).toHaveLength(2);
  });

  test("fails after as many attempts as a single statement gets", async () => {
    const s = soloStage();
    fails(s.a, "select 2", sqlError("40001"));
    const error = await errorOf(s, s.db.batch([INSERT, "select 2"]));
    expect(error).toBeInstanceOf(ConflictError);
    expect(s.a.statements.filter((text) => text === INSERT)).toHaveLength(3);
  });

  test("is not retried if the response to COMMIT is lost", async () => {
    const s = soloStage();
    fails(s.a, "commit", failure());
    const error = await errorOf(s, s.db.batch([INSERT]));
    expect(error).toBeInstanceOf(AmbiguousWriteError);
    expect(error.executed).toBe("unknown");
    expect(s.a.statements.filter((text) => text === INSERT)).toHaveLength(1);
  });

  test("follows the read preference if read-only, and otherwise runs on the primary", async () => {
    const s = stage({ readPreference: "secondary" });
    const [only] = await s.clock.runUntil(s.db.batch(["select 1"], { readOnly: true }));
    expect(["b", "c"]).toContain(only?.servedBy);
    const [written] = await s.clock.runUntil(s.db.batch(["select 1"]));
    expect(written?.servedBy).toBe("a");
  });

  test("runs on the primary if serializable, which a hot standby does not support", async () => {
    const s = stage({ readPreference: "secondary" });
    const options = { readOnly: true, isolation: "serializable", deferrable: true } as const;
    const [only] = await s.clock.runUntil(s.db.batch(["select 1"], options));
    expect(only?.servedBy).toBe("a");
    expect(s.a.statements[0]).toBe("begin isolation level serializable read only deferrable");
  });

  test("a session sees what its batch wrote", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    await s.clock.runUntil(session.batch([INSERT]));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).toBe("a");
  });
});

describe("an empty list", () => {
  test.each([{}, { readOnly: true }, { exactlyOnce: true }])(
    "has no results, and opens no connection, with %j",
    async (options) => {
      const s = soloStage();
      expect(await s.db.batch([], options)).toEqual([]);
      expect(await s.db.transaction([], options)).toEqual([]);
      expect(s.a.connects).toBe(0);
    },
  );

  test("is no write that a session's reads would have to follow", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    await session.batch([]);
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
  });

  test("is refused as any list: for a wrong option, a fired signal and a closed client", async () => {
    const s = soloStage();
    expect(await caught(s.db.batch([], { timeoutMs: -1 }))).toMatchObject({ code: "OPTION" });
    const signal = AbortSignal.abort();
    expect(await caught(s.db.batch([], { signal }))).toMatchObject({ code: "ABORTED" });
    await s.clock.runUntil(s.db.close());
    expect(await caught(s.db.batch([]))).toMatchObject({ code: "CLOSED" });
  });
});

describe("batch() rejects before sending", () => {
  test.each<readonly [string, unknown, object]>([
    ["a string instead of a list", "select 1", { code: "OPTION" }],
    ["250,001 statements", Array(250_001).fill("select 1"), { code: "OPTION" }],
    ["an element that is not a statement", ["select 1", 7], { code: "OPTION" }],
    ["a list with a hole", Object.assign([], { 1: "select 1" }), { code: "OPTION" }],
    ["parameters that are not a list", [{ text: "select ?", params: 7 }], { code: "OPTION" }],
    ["a missing parameter", ["select 1", "select ?"], { code: "PARAMETER", statement: 1 }],
    ["two statements in one", ["select 1; select 2"], { code: "USAGE", statement: 0 }],
    ["a command of psql", ["select 1", "\\dt"], { sqlState: "42601", statement: 1 }],
    ["a COMMIT", ["select 1", "commit"], { code: "USAGE", statement: 1 }],
    ["a savepoint", ["savepoint s"], { code: "USAGE", statement: 0 }],
  ])("%s", async (_, statements, error) => {
    const s = soloStage();
    expect(await caught(s.db.batch(statements as string[]))).toMatchObject(error);
    expect(s.a.statements).toEqual([]);
  });

  test.each([
    { deferrable: true },
    { deferrable: true, isolation: "serializable" },
    { deferrable: true, readOnly: true },
    { attempts: 3 },
    { isolation: "snapshot" },
  ])("the options %j", async (options) => {
    const s = soloStage();
    const error = await caught(s.db.batch(["select 1"], options as object));
    expect(error.code).toBe("OPTION");
    expect(s.a.statements).toEqual([]);
  });
});
