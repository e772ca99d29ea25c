/** The text that `sql(…)` stands for in `holdfast/compat/postgres`, beside postgres.js 3 and 4. */

import * as fc from "fast-check";
import postgres3 from "postgres";
import postgres4 from "postgres-4";
import { describe, expect, test, vi } from "vitest";
import { joined } from "../../../../adapters/integrations/compat/postgres/text/fragments.ts";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import * as lexer from "../../../../src/statement/lexer.ts";
import { nested, render, type SqlFragment } from "../../../../src/statement/tag/fragment.ts";
import { template } from "./statements.ts";

vi.mock("../../../../src/statement/lexer.ts", { spy: true });

/** The types of the three tags differ, and refuse some of these calls. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
type Tag = any;
type Case = (sql: Tag) => unknown;

const ADDRESS = { host: "127.0.0.1", port: 1 };
const ours: Tag = postgres(ADDRESS),
  three: Tag = postgres3(ADDRESS),
  four: Tag = postgres4(ADDRESS);
const { stringify } = await import(new URL("types.js", import.meta.resolve("postgres")).href);

const textOf = (query: unknown): string => render(nested(query) as SqlFragment, "postgres").text;
const textOf4 = (work: Case): string => (work(four) as { text: string }).text;
function textOf3(work: Case): string {
  const query = work(three) as { strings: string[]; args: unknown[] };
  return stringify(query, query.strings[0], query.args[0], [], [], three.options);
}

const ROW = { a: 1, b: 2 }, NAMES = ["a", "b"];

const OF_VERSION_4: Record<string, Case> = {
  "an insert after a comment": (sql) => sql`insert into t -- select what's new\n ${sql(ROW)}`,
  "an insert with an alias": (sql) => sql`insert into ${sql("s")}.t as u ${sql([ROW, ROW])}`,
  "an insert of a merge": (sql) =>
    sql`merge into t using u on true when matched then update set ${
      sql(ROW)
    } when not matched then insert ${sql(ROW)}`,
  "the columns of an insert": (sql) => sql`insert into t ${sql(NAMES)} select 1, 2`,
  "columns in parentheses": (sql) =>
    sql`insert into t(${sql(NAMES)}) values (1, 2) on conflict(${sql(NAMES)}) do nothing`,
  "an update with an alias": (sql) => sql`update t as u set ${sql(ROW)}`,
  "an update after a subquery": (sql) => sql`update t set c = (select 1), ${sql(ROW)}`,
  "an update after strings": (sql) =>
    sql`update t set c = ' in ' || $x$ as ' $x$ || E'\\' as ', ${sql(ROW)}`,
  "an update after nested comments": (sql) =>
    sql`update t set /* as /* in */ select */ ${sql(ROW)}`,
  "an update after words of other clauses": (sql) =>
    sql`update t set c = d in (1) is distinct from e similar to 'f', g = h::time with time zone, ${
      sql(ROW)
    }`,
  "an update in a fragment": (sql) => sql`update t ${sql`set ${sql(ROW)}`}`,
  "a select list after in": (sql) => sql`select c in (1), ${sql(NAMES)}, ${sql(ROW)} from t`,
  "an order after in": (sql) => sql`select from t where c in (1) order by ${sql(NAMES)}`,
  "the columns of a table of values": (sql) => sql`select from (values (1, 2)) v(${sql(NAMES)})`,
  "the tables of a grant": (sql) => sql`grant update on ${sql(["s.a", "s.b"])} to u`,
  "named arguments": (sql) => sql`select s.f(${sql(ROW)}), "F"(${sql(ROW, "b")})`,
  "fragments among columns": (sql) => sql`select ${sql(["a", sql`${1} as b`, sql("c")])}`,
  "a fragment for names": (sql) => sql`select from t order by ${sql(sql`a desc`)}`,
  "rows in in": (sql) => sql`select (a, b) in (${sql([[1, 2], [3, 4]])})`,
  "objects in in": (sql) => sql`select (a, b) in (${sql([ROW, ROW])})`,
  "objects as a table": (sql) => sql`select from (values ${sql([ROW, ROW])}) v`,
  "objects with their columns": (sql) => sql`insert into t values ${sql([ROW, ROW], "b", "a")}`,
  "objects with the columns of the insert": (sql) =>
    sql`insert into t (a, b) values ${sql([ROW, ROW])}`,
  "values that are objects": (sql) =>
    sql`select a in ${sql([new Date(0)])}, a in ${sql([Buffer.of(1, 2)])}, a in ${
      sql([sql.typed(1, 23)])
    },
      a in (values ${sql([Temporal.PlainDate.from("2026-01-01")])})`,
  "an identifier of parts": (sql) => sql`select ${sql.identifier("a.b", 'c"d')}`,
};

/** Version 4 writes most of these in another way. */
const OF_VERSION_3: Record<string, Case> = {
  "names in the parentheses of in": (sql) => sql`select 'x' in (${sql(NAMES)})`,
  "documents in in": (sql) => sql`select doc in ${sql([ROW, ROW])}`,
  "documents as one row": (sql) => sql`insert into t (doc, other) values ${sql([ROW, ROW])}`,
  "documents in a fragment": (sql) => sql`insert into t (doc) ${sql`values ${sql([{ a: 1 }])}`}`,
  "a document in the parentheses of values": (sql) => sql`insert into t values(${sql([ROW])})`,
  "instances as values": (sql) => sql`select from (values ${sql([new URL("http://a")])}) v`,
  "a composite value": (sql) => sql`insert into t values (1, ${sql(NAMES)})`,
  "a row after an earlier in": (sql) =>
    sql`select from t where c in (1) and (a, b) = ${sql(NAMES)}`,
  "the elements of xmlforest": (sql) => sql`select xmlforest(${sql(ROW)})`,
  "a keyword in a comment": (sql) => sql`update t set ${sql`/* update */ ${sql(ROW)}`}`,
  "a helper in a dollar quote": (sql) =>
    sql`do $$ begin update t set ${sql({ a: sql`1` })}; end $$; select ${sql(NAMES)}`,
  "a keyword of sql.unsafe()": (sql) => sql`${sql.unsafe("update t set")} ${sql(ROW)}`,
  "no columns before another assignment": (sql) => sql`update t set ${sql({})} a = 1`,
  "names after a list of fragments": (sql) => sql`select from t where a in ${sql`${sql(NAMES)}`}`,
};

describe("sql(…)", () => {
  test.each(Object.entries(OF_VERSION_4))("writes %s as postgres.js 4 does", (_, work) => {
    expect(textOf(work(ours))).toBe(textOf4(work));
  });

  test.each(Object.entries(OF_VERSION_3))(
    "writes %s as postgres.js 3 does",
    (_, work) => expect(textOf(work(ours))).toBe(textOf3(work)),
  );

  test("goes on with the clause after a helper in a comment", () => {
    expect(textOf(ours`select 1 -- in ${ours([ours`1`])}\n, ${ours(ROW)}`))
      .toBe('select 1 -- in (1)\n, $1 as "a",$2 as "b"');
  });

  test("writes the same on a holdfast client", async () => {
    await using db = connect("postgres://a@127.0.0.1:1/a");
    for (const work of Object.values(OF_VERSION_4)) {
      expect(textOf(work(postgres(db)))).toBe(textOf4(work));
    }
  });

  test("writes what both versions agree on, in generated statements", async () => {
    const helper = <T>(before: string, value: T, after = "") => ({ before, value, after });
    const fillers = fc.constantFrom("", " /* a */", "\n", " -- b\n");
    const heads = fc.constantFrom(
      helper("select", NAMES, " from t"),
      helper("select distinct b as c,", ROW, " from t"),
      helper("insert into s.t", [ROW, ROW]),
      helper("insert into t (a, b) values", [[1, 2], [3, 4]]),
      helper("update t set", ROW),
      helper("with w as (select 1) delete from", ["t"]),
    );
    const tails = fc.constantFrom(
      helper(" where a in", NAMES),
      helper(" and b not in", []),
      helper(" and exists (select", NAMES, ")"),
      helper(" and (a, b) in (values", [[1, 2]], ")"),
      helper(" and coalesce(", NAMES, ")"),
      helper(" order by", NAMES),
      helper(" on conflict (", NAMES, ")"),
      helper(" do update set", ROW),
      helper(" returning", NAMES),
    );
    await fc.assert(
      fc.property(heads, fc.array(tails, { maxLength: 4 }), fillers, (head, rest, filler) => {
        const all = [head, ...rest];
        const parts = all.map(({ before }, at) => `${all[at - 1]?.after ?? ""}${before}${filler} `);
        const work: Case = (sql) =>
          sql(template(...parts, all.at(-1)?.after ?? ""), ...all.map(({ value }) => sql(value)));
        fc.pre(textOf3(work) === textOf4(work));
        expect(textOf(work(ours))).toBe(textOf3(work));
      }),
      { numRuns: 500 },
    );
  });

  test.each<[string, Case, string]>([
    ["an insert of no row", (sql) => sql`insert into t ${sql([])}`, "NO_COLUMNS"],
    ["an insert of no key", (sql) => sql`insert into t ${sql({})}`, "NO_COLUMNS"],
    ["an insert of null", (sql) => sql`insert into t ${sql([null])}`, "NO_COLUMNS"],
    ["an update of no key", (sql) => sql`update t set ${sql({})} where true`, "NO_COLUMNS"],
    ["an identifier of nothing", (sql) => sql.identifier(), "NO_PARTS"],
    ["an awaited identifier", (sql) => sql.identifier("a"), "NOT_TAGGED_CALL"],
    ["a row that is null", (sql) => sql`insert into t ${sql([ROW, null])}`, "USAGE"],
    ["a missing file", (sql) => sql.file("/missing.sql"), "ENOENT"],
  ])("%s is refused", async (_, work, code) => {
    await expect(async () => await work(ours)).rejects.toMatchObject({ code });
  });

  test("follows the fragments and helpers of each run of one template", () => {
    const after = (first: unknown): string => textOf(ours`insert into ${first} ${ours(NAMES)}`);
    for (let run = 0; run < 2; run++) {
      expect(after(ours("t"))).toBe('insert into "t" ("a","b")');
      expect(after(ours`t values`)).toBe("insert into t values ($1,$2)");
      expect(after(1)).toBe('insert into $1 "a","b"');
    }
  });

  test("converts names by the transform, but not those of sql.identifier()", () => {
    const sql: Tag = postgres({ ...ADDRESS, transform: postgres.camel });
    expect(textOf(sql`select f(${sql({ aB: 1 })}), ${sql.identifier("cD")}`))
      .toBe('select f("a_b" => $1), "cD"');
  });

  test.each<[string, (count: number) => unknown]>([
    ["in one template", (count) => {
      const helpers = Array.from({ length: count }, () => ours([1]));
      return ours(template("select a in ", ...helpers.map(() => " or a in ")), ...helpers);
    }],
    ["in templates that nest", (count) => {
      let all = ours`update t set a = 1`;
      for (let at = 0; at < count; at++) all = ours`${all}, ${ours({ b: at })}`;
      return all;
    }],
  ])("reads the text once for many helpers %s", (_, make) => {
    const { mock } = vi.mocked(lexer.tokenize).mockClear();
    const { length } = textOf(make(20_000));
    const read = mock.calls.reduce((sum, [text]) => sum + text.length, 0);
    expect(read).toBeGreaterThan(0);
    expect(read).toBeLessThan(2 * length);
  });
});

test.each<[string, (sql: Tag) => unknown[]]>([
  ["fragments", (sql) => [sql`a = ${1}`, false, sql`b`, null, undefined]],
  ["values and names", (sql) => [0, "", sql(NAMES), sql("c")]],
  ["nothing", () => [false]],
])("a join of %s has the words and the length that it has in postgres.js 4", (_, items) => {
  const { text, length } = joined(nested(ours`and`), items(ours));
  const theirs = four`and`.join(items(four));
  expect(textOf(ours`where ${text}limit 1`).replace(/ +/g, " ")).toBe(
    four`where ${theirs}limit 1`.text,
  );
  expect(length).toBe(theirs.length);
});
