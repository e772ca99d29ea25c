import { context, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { afterEach, describe, expect, test } from "vitest";
import { scripted, type ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import {
  meterPools,
  type OpenTelemetryOptions,
  toOpenTelemetry,
} from "../../../adapters/telemetry/opentelemetry/mod.ts";
import { createHoldfast, Failure, type Holdfast, sql, type Stats } from "../../../mod.ts";
import { type Recording, startRecording, treeOf } from "./recording.ts";

interface Stage {
  readonly db: Holdfast;
  readonly a: ScriptedConnector;
  readonly b: ScriptedConnector;
  readonly told: Recording;
}

function stage(options: OpenTelemetryOptions = {}): Stage {
  const told = startRecording();
  const a = scripted();
  const b = scripted({ role: "replica" });
  const db = createHoldfast({
    endpoints: [
      { id: "a", role: "primary", connector: a },
      { id: "b", role: "replica", connector: b },
    ],
    tracer: toOpenTelemetry({ ...told, ...options }),
  });
  return { db, a, b, told };
}

/** `select 7` goes wrong: as a syntax error does. */
function refusing(text: string): never {
  throw new Failure({
    origin: "server",
    phase: "answering",
    code: "42601",
    message: `syntax error at or near "${text}"`,
    connection: "usable",
  });
}

afterEach(() => context.disable());

describe("toOpenTelemetry()", () => {
  test("records a successful call as one span that follows the semantic conventions", async () => {
    const { db, told } = stage({ namespace: "shop" });
    await db.query("select name from users where id = $1 and city = 'Kyoto'", [7]);
    await db.close();
    const [span, ...others] = told.spans();
    expect(others).toEqual([]);
    expect(span).toMatchObject({
      name: "select users",
      kind: SpanKind.CLIENT,
      status: { code: SpanStatusCode.UNSET },
      attributes: {
        "db.system.name": "postgresql",
        "db.namespace": "shop",
        "db.query.summary": "select users",
        "holdfast.endpoint": "a",
        "holdfast.attempts": 1,
      },
    });
    expect(JSON.stringify(span?.attributes)).not.toMatch(/Kyoto|db.query.text/);
  });

  test("records the query text without literals if queryText is set", async () => {
    const { db, told } = stage({ queryText: true });
    await db.query("select name from users where id = $1 and city = 'Kyoto' -- for Ann", [7]);
    await db.close();
    expect(told.spans()[0]?.attributes["db.query.text"]).toBe(
      "select name from users where id = $1 and city = ?",
    );
  });

  test("records a span for each attempt of a retried call", async () => {
    const { db, b, told } = stage();
    await db.query("select 1 from t", [], { readPreference: "replicaPreferred" });
    b.die();
    await db.query("select 2 from t", [], { readPreference: "replicaPreferred" });
    await db.close();
    expect(treeOf(told.spans())).toBe("select t\nselect t\n  attempt\n  attempt");
    const [first, second] = told.spans().filter(({ name }) => name === "attempt");
    expect(first).toMatchObject({
      status: { code: SpanStatusCode.ERROR },
      attributes: { "holdfast.endpoint": "b", "holdfast.attempt": 1, "holdfast.executed": "no" },
    });
    expect(second?.attributes).toMatchObject({
      "holdfast.endpoint": "a",
      "holdfast.attempt": 2,
      "holdfast.outcome": "answered",
    });
    expect(told.spans().at(-1)?.attributes).toMatchObject({
      "holdfast.endpoint": "a",
      "holdfast.attempts": 2,
    });
  });

  test("records a failure's code but not the database's message", async () => {
    const { db, a, told } = stage();
    a.answer = refusing;
    await expect(db.query("selec 'secret'")).rejects.toThrow("syntax error");
    await db.close();
    const span = told.spans().at(-1);
    expect(span).toMatchObject({
      status: { code: SpanStatusCode.ERROR },
      attributes: {
        "error.type": "42601",
        "db.response.status_code": "42601",
        "holdfast.executed": "no",
      },
    });
    expect(JSON.stringify([span?.status, span?.attributes, span?.events])).not.toContain("secret");
  });

  test.each([["with", true], ["without", false]])(
    "nests statement spans under the transaction span, %s a context manager",
    async (_, isManaged) => {
      if (isManaged) {
        context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
      }
      const { db, told } = stage();
      await db.transaction(async (tx) => {
        await tx.query("select balance from accounts for update");
        await tx.savepoint((inner) => inner.query("update accounts set balance = 1"));
      });
      await db.close();
      expect(treeOf(told.spans())).toBe(
        [
          "transaction",
          "  begin",
          "  select accounts",
          "  savepoint",
          "  update accounts",
          "  release",
          "  commit",
        ].join("\n"),
      );
    },
  );

  test("nests its spans under the caller's span and above the driver's spans", async () => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    const { db, a, told } = stage();
    const own = told.tracerProvider.getTracer("own");
    a.answer = () => {
      own.startSpan("driver").end();
      return { rows: [], fields: [], rowsAffected: 0 };
    };
    await own.startActiveSpan("request", async (request) => {
      await db.transaction(async (tx) => {
        await own.startActiveSpan("step", async (step) => {
          await tx.query("select 1 from t");
          step.end();
        });
      });
      // More than the pool has: some are begun by whoever gives a connection back.
      await Promise.all(Array.from({ length: 12 }, () => db.query("select 2 from u")));
      request.end();
    });
    await db.close();
    const tree = treeOf(told.spans());
    expect(tree).toContain("request\n  transaction\n    begin\n");
    expect(tree).toContain("    step\n      select t\n        driver\n");
    expect(tree.split("  select u\n    driver").length - 1).toBe(12);
  });

  test("records a batch as one operation", async () => {
    const { db, told } = stage();
    await db.batch([sql`insert into t values (${1})`, "delete from u"]);
    await db.close();
    const batch = told.spans().find(({ name }) => name === "BATCH");
    expect(batch?.attributes).toMatchObject({ "db.operation.batch.size": 2 });
    const points = await told.points("db.client.operation.duration");
    expect(points.map(({ attributes }) => attributes["db.query.summary"])).toEqual(["BATCH"]);
  });

  test("records a single-statement batch under the statement's name", async () => {
    const { db, told } = stage();
    await db.batch([sql`insert into t values (${1})`]);
    await db.close();
    const batch = told.spans().find((span) => span.parentSpanContext === undefined);
    expect(batch?.name).toBe("insert t");
    expect(batch?.attributes).not.toHaveProperty("db.operation.batch.size");
    const points = await told.points("db.client.operation.duration");
    expect(points.map(({ attributes }) => attributes["db.query.summary"])).toEqual(["insert t"]);
  });

  test("records operation durations in seconds, with the recommended buckets", async () => {
    const { db, a, told } = stage();
    await db.query("select 1 from t");
    await db.query("select 2 from t");
    a.answer = refusing;
    await expect(db.query("select 3 from t")).rejects.toThrow("syntax error");
    await db.close();
    const points = await told.points("db.client.operation.duration");
    expect(points).toMatchObject([
      {
        attributes: {
          "db.system.name": "postgresql",
          "db.query.summary": "select t",
          "holdfast.endpoint": "a",
        },
        value: {
          count: 2,
          buckets: { boundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] },
        },
      },
      { attributes: { "error.type": "42601" }, value: { count: 1 } },
    ]);
  });

  test("calls succeed even if the tracer throws", async () => {
    const broken = {
      getTracer: () => ({
        startSpan: () => {
          throw new Error("broken");
        },
        startActiveSpan: () => {
          throw new Error("broken");
        },
      }),
    };
    const { db } = stage({ tracerProvider: broken as never });
    expect((await db.query("select 1")).rows).toEqual([{ ok: true }]);
    expect(await db.transaction(async (tx) => (await tx.query("select 1")).rows.length)).toBe(1);
    await db.close();
  });

  test("calls succeed when no SDK is registered", async () => {
    const { db } = stage({ tracerProvider: trace.getTracerProvider() });
    expect((await db.query("select 1")).attempts).toBe(1);
    await db.close();
  });
});

describe("meterPools()", () => {
  test("reports each endpoint's pool metrics until it is stopped", async () => {
    const { db, told } = stage();
    let readings = 0;
    const stats = (): Stats => {
      readings++;
      return db.stats();
    };
    const end = meterPools({ stats }, told);
    await db.query("select 1");
    expect(await told.points("db.client.connection.count")).toContainEqual(
      expect.objectContaining({
        value: 1,
        attributes: {
          "db.client.connection.pool.name": "a",
          "holdfast.endpoint": "a",
          "db.client.connection.state": "idle",
        },
      }),
    );
    expect((await told.points("db.client.connection.max")).map(({ value }) => value))
      .toEqual([10, 10]);
    end();
    const before = readings;
    await told.points("db.client.connection.count");
    expect(readings).toBe(before);
    await db.close();
  });
});
