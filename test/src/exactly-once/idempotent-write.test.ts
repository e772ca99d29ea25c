import { describe, expect, test } from "vitest";
import { changed, type Reply, rows } from "../../../adapters/connectors/scripted/mod.ts";
import type { HoldfastError } from "../../../src/errors.ts";
import { caught, errorOf, failure, soloStage, sqlError, told } from "../../support/stage/mod.ts";

const ONCE = { exactlyOnce: true } as const;
const INSERT = "insert into t values (1)";
const TOKEN = expect.stringMatching(/^holdfast:[0-9a-f]{32}$/);

/** The key is there already: of the token, or of another table. */
function taken(table = "holdfast_token", schema?: string): Reply {
  const refusal = sqlError("23505", `violates unique constraint "${table}_pkey"`);
  const where = schema === undefined ? { table } : { table, schema };
  return Object.assign(refusal, { report: { ...refusal.report, ...where } });
}

/** Statements in short: what each is for. */
function short(text: string): string {
  if (text.startsWith("with holdfast_work")) return "marked";
  if (text.startsWith('insert into "holdfast_token"')) return "token";
  if (text.startsWith('update "holdfast_token" set seen_at')) return "touch";
  if (text.startsWith('update "holdfast_token" set outcome')) return "keep";
  return text;
}

type Script = Readonly<Record<string, readonly (Reply | "usual")[]>>;

/** A primary that answers each kind of statement in turn as the script says, and then as one that works. */
function scene(script: Script, options: Parameters<typeof soloStage>[0] = {}) {
  const circuit = { consecutiveFailures: 1_000, minimumCalls: 1_000_000 };
  const s = soloStage({ circuit, ...options });
  const left = new Map(Object.entries(script).map(([kind, replies]) => [kind, [...replies]]));
  const sent: string[] = [];
  s.a.answer = (text): Reply => {
    const kind = short(text);
    sent.push(kind);
    const next = left.get(kind)?.shift() ?? "usual";
    if (next !== "usual") return next;
    if (kind === "marked") return rows({ outcome: "1" });
    return kind === "touch" ? changed(0) : changed(1);
  };
  return { ...s, sent };
}

const found = (outcome: string): Reply => ({ ...rows({ print: null, outcome }), rowsAffected: 1 });

describe("an exactlyOnce statement", () => {
  test("is sent with its token as one statement and returns a command result", async () => {
    const s = scene({});
    const result = await s.clock.runUntil(s.db.query(INSERT, [], ONCE));
    expect(result).toMatchObject({ kind: "command", rows: [], fields: [], rowsAffected: 1 });
    expect(s.sent).toEqual(["marked"]);
  });

  test("is retried when its response is lost", async () => {
    const s = scene({ marked: [failure()] });
    const result = await s.clock.runUntil(s.db.query(INSERT, [], ONCE));
    expect(result).toMatchObject({ rowsAffected: 1, attempts: 2 });
    expect(s.sent).toEqual(["marked", "marked"]);
  });

  test("returns the stored outcome if the retry finds its token committed", async () => {
    const s = scene({ marked: [failure(), taken()], touch: [found("3")] });
    const result = await s.clock.runUntil(s.db.query(INSERT, [], ONCE));
    expect(result).toMatchObject({ kind: "command", rowsAffected: 3, recovered: true });
    expect(s.sent).toEqual(["marked", "marked", "touch"]);
  });

  test("returns the stored outcome if the retry hits a unique violation from the first attempt", async () => {
    const s = scene({ marked: [failure(), sqlError("23505")], touch: [found("1")] });
    const result = await s.clock.runUntil(s.db.query(INSERT, [], ONCE));
    expect(result).toMatchObject({ rowsAffected: 1, recovered: true });
  });

  test("stays ambiguous if the retry fails and its token is absent", async () => {
    const s = scene({ marked: [failure(), sqlError("23505")] });
    const error = await errorOf(s, s.db.query(INSERT, [], ONCE));
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown", token: TOKEN });
  });

  test("is a plain query error if the first attempt hits a unique violation", async () => {
    const s = scene({ marked: [sqlError("23505")] });
    const error = await errorOf(s, s.db.query(INSERT, [], ONCE));
    expect(error).toMatchObject({ code: "QUERY", sqlState: "23505", executed: "no" });
    expect(s.sent).toEqual(["marked"]);
  });

  test.each([
    ["tokens", taken("api_tokens")],
    ["app.tokens", taken("tokens", "shop")],
    ["tokens", sqlError("23505", 'violates unique constraint "api_tokens_pkey"')],
  ])(
    "reports another table's unique violation as a query error (token table: %s)",
    async (table, reply) => {
      const s = scene({ marked: [reply] }, { tokens: { table } });
      const error = await errorOf(s, s.db.query(INSERT, [], ONCE));
      expect(error).toMatchObject({ code: "QUERY", sqlState: "23505", executed: "no" });
      expect(s.sent).toEqual(["marked"]);
    },
  );

  test("reports 42P01 for a missing table whose name resembles the token table's", async () => {
    const missing = sqlError("42P01", 'relation "user_tokens" does not exist');
    const s = scene({ marked: [missing] }, { tokens: { table: "tokens" } });
    expect(await errorOf(s, s.db.query(INSERT, [], ONCE))).toMatchObject({ sqlState: "42P01" });
  });

  test("is AMBIGUOUS_WRITE with its token if the outcome is unknown at the deadline", async () => {
    const s = scene({ marked: [failure()] });
    const running = caught(s.db.query(INSERT, [], { ...ONCE, timeoutMs: 5_000 }));
    await s.clock.advance(2);
    s.a.die();
    const error = await s.clock.runUntil(running);
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown", token: TOKEN });
    expect(error.message).toContain("db.tokens.outcome(error.token)");
    expect(s.clock.now()).toBeLessThanOrEqual(5_000);
  });

  test("with an unknown outcome succeeds when the primary recovers", async () => {
    const s = scene({ marked: [failure()], touch: [found("1")] });
    const running = s.db.query(INSERT, [], { ...ONCE, timeoutMs: 30_000 });
    await s.clock.advance(2);
    s.a.die();
    await s.clock.advance(10_000);
    s.a.revive();
    expect(await s.clock.runUntil(running)).toMatchObject({ rowsAffected: 1 });
  });

  test("has its token in the error if it is aborted while the outcome is unknown", async () => {
    const s = scene({ marked: [failure()] });
    const own = new AbortController();
    const running = caught(s.db.query(INSERT, [], { ...ONCE, signal: own.signal }));
    await s.clock.advance(2);
    s.a.die();
    await s.clock.advance(500);
    own.abort();
    const error = await s.clock.runUntil(running);
    expect(["ABORTED", "AMBIGUOUS_WRITE"]).toContain(error.code);
    expect(error).toMatchObject({ executed: "unknown", token: TOKEN });
  });

  test("falls back to a transaction, now and later, if the server rejects the WITH form", async () => {
    const s = scene({ marked: [sqlError("0A000")] });
    await s.clock.runUntil(s.db.query(INSERT, [], ONCE));
    expect(s.sent).toEqual(["marked", "begin", "token", INSERT, "commit"]);
    s.sent.length = 0;
    await s.clock.runUntil(s.db.query(INSERT, [], ONCE));
    expect(s.sent).toEqual(["begin", "token", INSERT, "commit"]);
  });

  test("as the client's default adds no token to reads, idempotent writes or maintenance", async () => {
    const s = soloStage({ tokens: { exactlyOnce: true } });
    const texts = ["select 1", "vacuum t", "call p()", "create table u (n int)", "reset a"];
    for (const text of texts) await s.clock.runUntil(s.db.query(text));
    await s.clock.runUntil(s.db.query("delete from t", [], { idempotent: true }));
    await s.clock.runUntil(s.db.query("delete from u", [], { exactlyOnce: false }));
    expect(s.a.statements).toEqual([...texts, "delete from t", "delete from u"]);
    await s.clock.runUntil(s.db.query("delete from v"));
    expect(s.a.statements.at(-1)).toMatch(/^with holdfast_work as \(delete from v\n/);
  });
});

describe("an exactlyOnce transaction", () => {
  function run(s: ReturnType<typeof scene>, work: () => unknown = () => "mine"): Promise<unknown> {
    return s.db.transaction(async (tx) => {
      await tx.query(INSERT);
      return work();
    }, { ...ONCE, timeoutMs: 5_000 });
  }

  test("is retried if COMMIT gets no response and its token is absent", async () => {
    const s = scene({ commit: [failure()] });
    expect(await s.clock.runUntil(run(s))).toBe("mine");
    const once = ["begin", "token", INSERT, "commit"];
    expect(s.sent).toEqual([...once, "touch", ...once]);
  });

  test("returns the committed attempt's value if COMMIT gets no response and its token exists", async () => {
    // The second run's commit is lost too, and it was the first one's that arrived, late.
    const s = scene({
      commit: [failure(), failure()],
      touch: [changed(0) as Reply, found("1")],
    });
    let runs = 0;
    expect(await s.clock.runUntil(run(s, () => ++runs))).toBe(1);
    expect(runs).toBe(2);
  });

  test("rolls back the retry and succeeds if the retry finds its token committed", async () => {
    const s = scene({
      commit: [failure()],
      token: ["usual", taken()],
      touch: ["usual", found("1")],
    });
    expect(await s.clock.runUntil(run(s))).toBe("mine");
    expect(s.sent.slice(4)).toEqual(["touch", "begin", "token", "rollback", "touch"]);
  });

  test("rejects with the callback's error if the retry throws and nothing was committed", async () => {
    const s = scene({ commit: [failure()] });
    let runs = 0;
    const own = new Error("changed my mind");
    const error = await errorOf(
      s,
      run(s, () => {
        if (++runs === 2) throw own;
        return "mine";
      }),
    );
    expect(error).toBe(own);
  });

  test("is not retried for an ambiguous write that its callback made outside it", async () => {
    const s = scene({ marked: [failure(), sqlError("23505")] });
    let runs = 0;
    let inner: unknown;
    const error = await errorOf(
      s,
      run(s, async () => {
        runs++;
        inner = await caught(s.db.query("insert into other values (1)", [], ONCE));
        throw inner;
      }),
    );
    expect(error).toBe(inner);
    const sent = s.sent.filter((one) => one === "token");
    expect([runs, sent.length]).toEqual([1, 1]);
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", token: TOKEN });
  });

  test("is ambiguous if its token was committed before the transaction finished", async () => {
    const s = scene({ commit: [failure()], touch: [found("another's")] });
    const error = await errorOf(s, run(s));
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", token: TOKEN });
    expect(error.message).toContain("did not finish");
  });

  test("is AMBIGUOUS_WRITE with its token at the deadline, after a single COMMIT", async () => {
    const s = scene({});
    const running = caught(run(s, () => {
      const { answer } = s.a;
      s.a.answer = (text, params) => {
        if (text !== "commit") return answer(text, params);
        s.sent.push("commit");
        s.a.die();
        return failure();
      };
    }));
    const error: HoldfastError = await s.clock.runUntil(running);
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown", token: TOKEN });
    expect(s.sent.filter((one) => one === "commit")).toHaveLength(1);
  });

  test("is retried well before its deadline if COMMIT hangs", async () => {
    const s = scene({});
    let runs = 0;
    const running = run(s, () => {
      if (++runs === 1) s.a.condition = "silent";
      return "mine";
    });
    await s.clock.advance(2_100);
    expect(told(s, "connection").join()).not.toContain("abandoned");
    // The endpoint answers again, but never what was sent into the silence.
    s.a.revive();
    expect(await s.clock.runUntil(running)).toBe("mine");
    expect(s.clock.now()).toBeLessThan(5_000);
  });

  test("with attempts: 1 stays ambiguous if its token is absent", async () => {
    const s = scene({ commit: [failure()] });
    const once = s.db.transaction((tx) => tx.query(INSERT), { ...ONCE, attempts: 1 });
    expect(await errorOf(s, once)).toMatchObject({ code: "AMBIGUOUS_WRITE", token: TOKEN });
    expect(s.sent.filter((one) => one === "begin")).toHaveLength(1);
  });

  test.each(["40001", "40P01"])(
    "is retried after SQLSTATE %s without a token lookup",
    async (code) => {
      const s = scene({ [INSERT]: [sqlError(code)], commit: [sqlError(code)] });
      expect(await s.clock.runUntil(run(s))).toBe("mine");
      expect(s.sent.filter((one) => one === "commit")).toHaveLength(2);
      expect(s.sent).not.toContain("touch");
    },
  );
});
