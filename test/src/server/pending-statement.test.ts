/** `one()`, `maybeOne()`, `options()` and `validate()` of the tag, on each thing that runs statements. */

import { inspect, stripVTControlCharacters } from "node:util";
import { type } from "arktype";
import * as v from "valibot";
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { z } from "zod";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type AnyHoldfastError,
  type Holdfast,
  InvalidRowError,
  type PendingStatement,
  type Queryable,
  RowCountError,
  type RowSchema,
  sql,
} from "../../../mod.ts";
import { run } from "../../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

type Within = <T>(work: (on: Queryable) => Promise<T>) => Promise<T>;

const failureOf = (call: PromiseLike<unknown>): Promise<AnyHoldfastError> =>
  Promise.resolve(call).then(() => expect.unreachable("it has succeeded"), (error) => error);

describe.skipIf(whyNoCluster())(`the tag's promise ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    return () => cluster.stop();
  });
  beforeEach(async () => {
    db = connect(cluster.primary.url(), { pool: { max: 2 } });
    await db.execute(`drop table if exists t; create table t (id int, n int default 0);
      insert into t values (1), (2); drop table if exists holdfast_token`);
  });
  afterEach(() => db.close());

  const stored = async (): Promise<unknown[]> =>
    (await db.sql`select n from t order by id`).rows.map(({ n }) => n);

  const PLACES: Record<string, Within> = {
    client: (work) => work(db),
    session: (work) => work(db.session()),
    "reserved connection": (work) => db.reserve(work),
    transaction: (work) => db.transaction(work),
    savepoint: (work) => db.transaction((tx) => tx.transaction(work)),
    "transaction on a reserved connection": (work) => db.reserve((held) => held.transaction(work)),
  };

  describe.each(Object.entries(PLACES))("on a %s", (name, within) => {
    const rollsBack = /transaction|savepoint/.test(name);

    test("one() and maybeOne() give the only row", () =>
      within(async (on) => {
        expect(await on.sql`select id from t where id = ${1}`.one()).toEqual({ id: 1 });
        expect(await on.sql`select id from t where id = ${2}`.maybeOne()).toEqual({ id: 2 });
        expect(await on.sql`select id from t where id = ${3}`.maybeOne()).toBeUndefined();
        expect(await on.sql`select from t where false`.maybeOne()).toBeUndefined();
      }));

    test.each([["one", 0], ["one", 2], ["maybeOne", 2]] as const)(
      "%s() refuses a read of %i rows",
      async (method, rowCount) => {
        const error = await failureOf(
          within((on) => on.sql`select id from t limit ${rowCount}`[method]()),
        );
        expect(error).toBeInstanceOf(RowCountError);
        expect(error).toMatchObject({ code: "ROW_COUNT", rowCount, executed: "no" });
        expect([error.retryLater, error.invalidInput]).toEqual([false, false]);
      },
    );

    test.each<[string, (on: Queryable) => Promise<unknown>]>([
      ["ROW_COUNT", (on) => on.sql`update t set n = n + 1 returning id`.one()],
      [
        "ROW_COUNT",
        (on) => on.sql`with u as (update t set n = n + 1 returning id) select * from u`.maybeOne(),
      ],
      ["USAGE", (on) => on.sql`update t set n = n + 1`.maybeOne()],
      ["USAGE", (on) => on.sql`update t set n = n + 1`.validate(z.object({}))],
      [
        "INVALID_ROW",
        (on) => on.sql`update t set n = n + 1 returning id`.validate(z.object({ id: z.string() })),
      ],
    ])("the error %s says whether the write is kept", async (code, write) => {
      const error = await failureOf(within(write));
      expect(error).toMatchObject({ code, executed: rollsBack ? "no" : "yes" });
      expect(await stored()).toEqual(rollsBack ? [0, 0] : [1, 1]);
    });

    test("an error that is caught says that the write has run", async () => {
      const error = await within((on) => failureOf(on.sql`update t set n = 1 returning id`.one()));
      expect(error.executed).toBe("yes");
      expect(await stored()).toEqual([1, 1]);
    });

    test("options() reach the statement, before and after validate()", () =>
      within(async (on) => {
        const Pair = z.tuple([z.number(), z.number()]);
        const options = { rowMode: "array", prepare: false } as const;
        expect(await on.sql`select 1, 2`.options(options).validate(Pair).one()).toEqual([1, 2]);
        expect(await on.sql`select 1, 2`.validate(Pair).options(options).one()).toEqual([1, 2]);
        expect(await on.sql`select 1`.options({ raw: true }).options(undefined).options({}).one())
          .toEqual(["1"]);
      }));

    test("options() that come too late are an error, and the statement runs once", async () => {
      await within(async (on) => {
        const statement = on.sql`update t set n = n + 1`;
        await Promise.resolve();
        expect(() => statement.options({ raw: true })).toThrow(
          expect.objectContaining({ code: "USAGE", executed: "unknown" }),
        );
        await statement;
      });
      expect(await stored()).toEqual([1, 1]);
    });

    test("a statement is not sent if the argument of options() awaits or throws", async () => {
      const later = await failureOf(
        within(async (on) =>
          await on.sql`update t set n = 1`.options({ raw: await Promise.resolve(true) })
        ),
      );
      expect(later).toMatchObject({ code: "USAGE", executed: "no" });
      const thrown = await failureOf(
        within(async (on) =>
          await on.sql`update t set n = 1`.validate(z.object({})).options({
            raw: z.boolean().parse(7),
          })
        ),
      );
      expect([thrown.name, await stored()]).toEqual(["ZodError", [0, 0]]);
    });

    test.each<[string, (statement: PendingStatement) => unknown]>([
      ["an unknown option", (one) => one.options({ timeout: 5 } as never)],
      ["a number for the options", (one) => one.options(500 as never)],
      ["a promise for the options", (one) => one.options(Promise.resolve({ raw: true }) as never)],
      ["no schema", (one) => one.validate({ id: Number } as never)],
    ])("%s keeps the statement from running", async (_what, misuse) => {
      const error = await failureOf(within(async (on) => await misuse(on.sql`update t set n = 1`)));
      expect(error).toMatchObject({ code: "OPTION", executed: "no" });
      expect(await stored()).toEqual([0, 0]);
    });

    test.each<[string, (statement: PendingStatement) => unknown]>([
      ["options", (one) => one.options({ raw: true })],
      ["one()", (one) => one.one()],
      ["a schema", (one) => one.validate(z.object({}))],
    ])("a statement with %s is neither nested nor run", async (_what, change) => {
      const nest = (on: Queryable) =>
        on.sql`${change(on.sql`update t set n = 1`)} where id = 1 returning id`;
      expect(await failureOf(within(nest))).toMatchObject({ code: "USAGE", executed: "no" });
      expect(await stored()).toEqual([0, 0]);
    });
  });

  test("a statement runs once for all its methods, also when they come late", async () => {
    const statement = db.sql`update t set n = n + 1 where id = 1 returning n`;
    const early = statement.one();
    await statement;
    const late = [statement.maybeOne(), statement.validate(z.object({ n: z.number() })).one()];
    expect(await Promise.all([early, ...late])).toEqual([{ n: 1 }, { n: 1 }, { n: 1 }]);
    expect(await stored()).toEqual([1, 0]);
  });

  test("a batch refuses a statement with an idempotency key of its own", async () => {
    const keyed = db.sql`update t set n = 1`.options({ idempotencyKey: "a" });
    expect(await failureOf(db.batch([keyed as never, sql`select 1`]))).toMatchObject({
      code: "USAGE",
    });
    expect(await stored()).toEqual([0, 0]);
  });

  test("a transaction is not committed without a statement whose option was refused", async () => {
    const error = await failureOf(db.transaction(async (tx) => {
      await tx.sql`update t set n = 1 where id = 1`;
      await tx.sql`update t set n = 1 where id = 2`.options({ timeoutMs: 5 } as never)
        .catch(() => {});
    }));
    expect(error.message).toContain("rolled back, not committed");
    expect(await stored()).toEqual([0, 0]);
  });

  test("a timeout and an idempotency key apply, and a failed check repeats no write", async () => {
    const slow = db.sql`select pg_sleep(10)`.options({ timeoutMs: 50 });
    expect(await failureOf(slow)).toMatchObject({ code: "DEADLINE" });
    await db.tokens.prepare();
    const add = () =>
      db.sql`update t set n = n + 1 where id = 1 returning n`.options({ idempotencyKey: "k" });
    expect(await failureOf(add().validate(z.object({ n: z.string() })))).toMatchObject({
      code: "INVALID_ROW",
      executed: "yes",
    });
    expect(await add().one()).toEqual({ n: 1 });
    expect(await stored()).toEqual([1, 0]);
  });

  test("a write on the client stays committed when a transaction around it fails", async () => {
    const error = await failureOf(
      db.transaction(() => db.sql`update t set n = 1 returning id`.one(), { attempts: 3 }),
    );
    expect(error).toMatchObject({ code: "ROW_COUNT", executed: "yes" });
    expect(await stored()).toEqual([1, 1]);
  });

  test("a savepoint's rollback corrects the error, also as a cause", async () => {
    const error = await db.transaction((tx) =>
      failureOf(
        tx.transaction((inner) =>
          inner.sql`update t set n = 1 returning id`.one().catch((cause) => {
            throw new Error("not found", { cause });
          })
        ),
      )
    );
    expect(error.cause).toMatchObject({ executed: "no" });
    expect(await stored()).toEqual([0, 0]);
  });

  describe.each<[string, RowSchema<unknown>]>([
    ["zod", z.object({ id: z.coerce.number(), doc: z.record(z.string(), z.number()) })],
    [
      "Valibot",
      v.object({ id: v.pipe(v.string(), v.toNumber()), doc: v.record(v.string(), v.number()) }),
    ],
    ["ArkType", type({ id: "string.integer.parse", doc: "Record<string, number>" })],
  ])("a schema of %s", (_library, schema) => {
    test("gives its output", async () => {
      const result = await db.sql`select 7::int8 as id, '{"a":1}'::jsonb as doc`.validate(schema);
      expect(result).toMatchObject({ rows: [{ id: 7, doc: { a: 1 } }], command: "SELECT" });
    });

    test("names the row and the column, and no value", async () => {
      const error = await failureOf(db.sql`
        select '1' as id, doc::jsonb from unnest(${["{}", '{"hidden":"secret"}']}::text[]) doc`
        .validate(schema));
      expect(error).toBeInstanceOf(InvalidRowError);
      expect(error.column).toBe("doc");
      expect(error.message).toBe(
        'Row 2 does not fit the schema: the column "doc" has the type Object',
      );
      expect(error.cause).toBeUndefined();
    });

    test("names a column that is missing", async () => {
      const error = await failureOf(db.sql`select '1' as id`.validate(schema));
      expect(error.message).toContain('the column "doc" is missing');
    });
  });

  test("a schema may be asynchronous, and its own error is not shown", async () => {
    const later = z.object({ id: z.number().refine((id) => Promise.resolve(id > 0)) });
    expect(await db.sql`select 1 as id`.validate(later).one()).toEqual({ id: 1 });
    expect((await failureOf(db.sql`select 0 as id`.validate(later))).column).toBe("id");
    const throwing = v.object({ a: v.pipe(v.string(), v.transform(JSON.parse)) });
    const error = await failureOf(db.sql`select 'secret' as a`.validate(throwing));
    expect(error.code).toBe("INVALID_ROW");
    expect(inspect(error)).not.toContain("secret");
  });

  test("the promise is a native one, also if the global Promise was replaced before the import", async () => {
    const program = `const Native = Promise;
      globalThis.Promise = class extends Native {};
      const { connect } = await import("./adapters/connectors/postgres/mod.ts");
      await using db = connect(process.argv[1]);
      const statement = db.sql\`select 1 as n\`;
      console.log(statement.constructor === Native, await statement.one());`;
    const { stdout } = await run("node", [
      "--input-type=module",
      "-e",
      program,
      cluster.primary.url(),
    ]);
    expect(stripVTControlCharacters(stdout)).toBe("true { n: 1 }\n");
  });

  test("an error's stack has the function that awaited one()", async () => {
    async function findOrder(text: string): Promise<unknown> {
      return await db.sql`${sql.raw(text)}`.validate(z.object({})).one();
    }
    for (const text of ["select from t", "select from missing"]) {
      expect((await failureOf(findOrder(text))).stack).toContain("findOrder");
    }
  });
});
