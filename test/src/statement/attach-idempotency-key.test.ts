import * as fc from "fast-check";
import { parseSync } from "libpg-query";
import { beforeAll, describe, expect, test } from "vitest";
import { markWith } from "../../../src/statement/attach-idempotency-key.ts";
import { analyse } from "../../../src/statement/placeholders.ts";
import { loadModule } from "./oracle.ts";

beforeAll(() => loadModule());

const TABLE = '"holdfast_token"';

function marked(text: string): string | undefined {
  return markWith(analyse(text, "postgres"), TABLE)?.text;
}

type Node = Record<string, unknown>;

/** The tree without its places in the text. */
function placeless(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(placeless);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !/^(?:location|stmt_location|stmt_len|list_start|list_end)$/.test(key))
      .map(([key, one]) => [key, placeless(one)]),
  );
}

function treesOf(text: string): readonly Node[] | undefined {
  try {
    return (parseSync(text).stmts ?? []).map((one: { stmt?: unknown }) =>
      placeless(one.stmt) as Node
    );
  } catch {
    return undefined;
  }
}

/** What PostgreSQL's own parser finds wrapped, but for the `returning 1` that was added. */
function workIn(text: string): unknown {
  const [tree, ...more] = treesOf(text) ?? [];
  expect(more).toEqual([]);
  const insert = tree?.["InsertStmt"] as Node;
  const { ctes } = insert["withClause"] as { ctes: { CommonTableExpr: { ctequery: Node } }[] };
  expect(ctes).toHaveLength(1);
  const [[kind, node] = []] = Object.entries(ctes[0]?.CommonTableExpr.ctequery ?? {});
  const { returningList, returningClause, ...rest } = node as Node;
  expect(returningList ?? returningClause).toBeDefined();
  return { [String(kind)]: rest };
}

const WRITES = [
  "insert into t values (1)",
  "insert into t (a, b) values ($1, $2), ($3, now()) on conflict (a) do update set b = excluded.b where t.a > 2",
  "insert into t default values",
  "insert into t select * from u where a in (select b from v)",
  "insert into t with x as (select 1) select * from x",
  "update t set a = (select max(b) from u), c = 'it''s ; fine' where d = $1",
  "UPDATE only t AS x SET a = $$)) returning; $$ FROM u WHERE x.id = u.id",
  "delete from t using u where t.id = u.id and u.name = E'\\'); drop table t --'",
  'delete from "returning" where "a)b" = 1',
  "merge into t using u on t.id = u.id when matched then update set a = 1 when not matched then insert values (u.id)",
];
const AROUND = [
  "",
  " ",
  "\n",
  ";",
  " ; ; ",
  "-- a ) comment\n",
  "/* a /* nested */ ( one */",
  "\t",
];

describe("markWith()", () => {
  test("does not wrap a statement that has no room for three more parameters", () => {
    const withParams = (count: number): string => {
      const list = Array.from({ length: count }, (_, at) => `$${at + 1}`);
      return `delete from t where id in (${list.join(", ")})`;
    };
    expect(marked(withParams(65_530))).toBeDefined();
    expect(marked(withParams(65_531))).toBeUndefined();
  });

  test.each(WRITES)("keeps the parse tree of %s", (text) => {
    const plan = analyse(text, "postgres");
    const [own] = treesOf(plan.text) ?? [];
    expect(own).toBeDefined();
    expect(workIn(marked(text) ?? "")).toEqual(own);
  });

  test("wraps only the statement, whatever comments or semicolons surround it", async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...WRITES),
        fc.array(fc.constantFrom(...AROUND), { maxLength: 4 }),
        fc.array(fc.constantFrom(...AROUND), { maxLength: 4 }),
        (text, before, after) => {
          const whole = `${before.join("")}${text}${after.join("")}`;
          const [own] = treesOf(text) ?? [];
          const wrapped = marked(whole);
          // An open comment or a lone line of dashes is no statement any more.
          if (treesOf(whole)?.length !== 1) return;
          expect(workIn(wrapped ?? "")).toEqual(own);
        },
      ),
    );
  });

  test("never wraps SQL whose meaning would change", async () => {
    const pieces = fc.array(
      fc.constantFrom(
        ..."insert,into,t,update,set,a,=,1,delete,from,(,),;,returning,',\",$$,--,\n,/*,*/,values,where,as,with,x,\\"
          .split(","),
      ),
      { maxLength: 14 },
    );
    await fc.assert(
      fc.property(
        fc.constantFrom("insert into t ", "delete from t ", "update t set a = 1 "),
        pieces,
        (
          start,
          rest,
        ) => {
          const text = start + rest.join(" ");
          const wrapped = marked(text);
          if (wrapped === undefined || treesOf(wrapped) === undefined) return;
          const own = treesOf(analyse(text, "postgres").text);
          expect(own).toHaveLength(1);
          expect(workIn(wrapped)).toEqual(own?.[0]);
        },
      ),
      { numRuns: 3_000 },
    );
  });

  test.each([
    "insert into t values (1) returning id",
    "with x as (select 1) insert into t select * from x",
    "select place_order($1)",
    "insert into t values (1); insert into t values (2)",
    "update t set a = 1 returning 1), other as (delete from u",
    "update t set a = (1",
    "delete from t where a = 'open",
    "create table t (a int)",
    "call p()",
    "",
  ])("does not wrap %s", (text) => {
    expect(marked(text)).toBeUndefined();
  });

  test("numbers its parameters after those of the statement", () => {
    expect(marked("insert into t values (?, ?)")).toContain("values ($1, $2)\nreturning 1)");
    expect(marked("insert into t values (?, ?)")).toContain("select $3::text, $4::text,");
    expect(marked("update t set a = $7")).toContain("select $8::text, $9::text,");
    expect(marked("delete from t")).toContain("select $1::text, $2::text,");
  });

  test("returns the offset of the original SQL in the wrapped statement", () => {
    const text = "  -- why\n delete from t where nobody = 1";
    const { text: whole = "", shift = 0 } = markWith(analyse(text, "postgres"), TABLE) ?? {};
    expect(whole.indexOf("nobody") - shift).toBe(text.indexOf("nobody"));
  });
});
