import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, type Trace, type TracedAttempt, type Tracer } from "../../../mod.ts";

/** Writes down what it is told, one line each. */
function scribe(): { readonly tracer: Tracer; readonly lines: string[] } {
  const lines: string[] = [];
  const tracer: Tracer = {
    begin({ kind, summary }, parent) {
      const name = summary || kind;
      lines.push(`${parent === undefined ? "" : "- "}${name} begins`);
      return {
        within: (work) => work(),
        attempted: ({ endpoint, outcome, overtaken }: TracedAttempt) => {
          lines.push(`${name} on ${endpoint}: ${overtaken ? "overtaken" : outcome?.kind ?? "ok"}`);
        },
        end: (failure) => lines.push(`${name} ends${failure === undefined ? "" : " badly"}`),
      };
    },
  };
  return { tracer, lines };
}

describe("options.tracer", () => {
  test("receives both attempts of a hedged read", async () => {
    const { tracer, lines } = scribe();
    const [slow, fast] = [scripted({ role: "replica" }), scripted({ role: "replica" })];
    const db = createHoldfast({
      endpoints: [
        { id: "p", role: "primary", connector: scripted() },
        { id: "slow", role: "replica", connector: slow, weight: 1 },
        { id: "fast", role: "replica", connector: fast, weight: 0 },
      ],
      hedge: { afterMs: 5 },
      readPreference: "replica",
      tracer,
    });
    slow.latencyMs = 10_000;
    await db.query("select a from t");
    await db.close();
    expect(lines).toEqual([
      "select t begins",
      "select t on slow: overtaken",
      "select t on fast: ok",
      "select t ends",
    ]);
  });

  test("receives the statements of a rolled-back transaction", async () => {
    const { tracer, lines } = scribe();
    const db = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector: scripted() }],
      tracer,
    });
    const work = db.transaction(async (tx) => {
      await tx.query("delete from t");
      throw new Error("changed my mind");
    });
    await expect(work).rejects.toThrow("changed my mind");
    await db.close();
    expect(lines.filter((line) => !line.includes(" on "))).toEqual([
      "transaction begins",
      "- begin begins",
      "begin ends",
      "- delete t begins",
      "delete t ends",
      "- rollback begins",
      "rollback ends",
      "transaction ends badly",
    ]);
  });

  test("receives a call that was rejected before any attempt", async () => {
    const { tracer, lines } = scribe();
    const db = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector: scripted() }],
      tracer,
    });
    await expect(db.query("begin")).rejects.toThrow("transaction(");
    await db.close();
    expect(lines).toEqual(["begin begins", "begin ends badly"]);
  });

  test.each(["begin", "within", "attempted", "end"] as const)(
    "may throw in %s: the statement runs, and runs once",
    async (where) => {
      const connector = scripted();
      const bad = (name: keyof Trace | "begin"): void => {
        if (name === where) throw new Error("broken");
      };
      const tracer: Tracer = {
        begin() {
          bad("begin");
          return {
            within: (work) => {
              const done = work();
              bad("within");
              return done;
            },
            attempted: () => bad("attempted"),
            end: () => bad("end"),
          };
        },
      };
      const db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }], tracer });
      expect((await db.execute("update t set n = n + 1")).attempts).toBe(1);
      await db.close();
      expect(connector.statements.filter((text) => text.startsWith("update"))).toHaveLength(1);
    },
  );

  test("is rejected if it is not a tracer object", () => {
    const endpoints = [{ id: "a", connector: scripted() }];
    expect(() => createHoldfast({ endpoints, tracer: (() => {}) as never })).toThrow("tracer");
  });
});
