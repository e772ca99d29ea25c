import { expect, test } from "vitest";
import { sql, type SqlFragment } from "../../../src/statement/sql-tag.ts";

const joined = (separator: string, ...items: (string | SqlFragment)[]): SqlFragment =>
  sql.join(
    items.map((item) => typeof item === "string" ? sql.raw(item) : item),
    sql.raw(separator),
  );
const either = joined(" or ", "a", "b"), both = joined(" and ", "a", "b");

test.each<[string, SqlFragment]>([
  ["x and (a or b)", sql`x and ${either}`],
  ["(a or b) /* why */ AND x", sql`${either} /* why */ AND x`],
  ["not (a and b)", sql`not ${both}`],
  [
    "(a and b) is true, (a or b)::int, x = (a and b)",
    sql`${both} is true, ${either}::int, x = ${both}`,
  ],
  ["x is distinct from (a and b)", sql`x is distinct from ${both}`],
  ["x and (a\n\tOr /* and */ b)", sql`x and ${joined("\n\tOr /* and */ ", "a", "b")}`],
  ["x and ($1 or $2)", sql`x and ${sql.join([1, 2], sql` ${sql.raw("or")} `)}`],
  ["(a or b) and (c or d) and e", joined(" and ", "a or b", "c or d", "e")],
  ["a and b and not (c and d)", joined(" and not ", "a and b", "c and d")],
  ["x and (a or not (b or c))", sql`x and ${joined(" or not ", "a", "b or c")}`],
  ["x and (a or b)", sql`x and ${joined(" and ", "a or b")}`],
  ["(a = 1)::int", sql`${joined(" or ", "a = 1")}::int`],
  ["not ((a or b) and (a or b))", sql`not ${joined(" and ", either, either)}`],
  ["x and (a or b)", sql`x and ${joined(" and ", joined(" or ", either))}`],
  [
    "(a or b) -- one\n and c -- two\n and x",
    sql`${joined(" and ", "a or b -- one", "c -- two")} and x`,
  ],
  ["x and (a or -- why\nb)", sql`x and ${joined(" or -- why", "a", "b")}`],
  ["x and (a = '--' or b)", sql`x and ${joined(" or ", "a = '--'", "b")}`],
  ["x and (a or b or c)", sql`x and ${joined(" or ", either, "c")}`],
  ["x and  (a or b)", sql`x and ${joined(" and ", "")} ${either}`],
  ["x  and (a or b)", sql`x ${joined(" and ", "", "a or b")}`],
  ["select 1 where (a or b) and c", joined(" and ", "select 1 where a or b", "c")],
  ["($$($$ = a or b) and c", joined(" and ", "$$($$ = a or b", "c")],
  ["do $$ begin perform x and (a or b); end $$", sql`do $$ begin perform x and ${either}; end $$`],
])("a join stays together: %j", (text, fragment) => {
  expect(sql.toSQL(fragment).text).toBe(text);
});

test.each<[string, SqlFragment]>([
  ["where a and b and x or a or b", sql`where ${both} and x or ${either}`],
  ["x and (a or b)", sql`x and (${either})`],
  ["(a or b) and f(c or d) and 'e or f'", joined(" and ", "(a or b)", "f(c or d)", "'e or f'")],
  ["not x between $1 and $2::date", sql`not x between ${sql.join([1, 2], sql` and `)}::date`],
  ["x between symmetric a and b + 1", sql`x between symmetric ${both} + 1`],
  [
    "rows between 1 preceding and current row",
    sql`rows between ${joined(" and ", "1 preceding", "current row")}`,
  ],
  ["after insert or update on t", sql`after ${joined(" or ", "insert", "update")} on t`],
  ["select a or b union select c", joined(" union ", "select a or b", "select c")],
  ["x = a || b && c", sql`x = ${joined(" || ", "a", joined(" && ", "b", "c"))}`],
  ["x = 'a or b' and y", sql`x = '${either}' and y`],
  ["x  or a and y", sql`x ${joined(" or ", "", "a")} and y`],
  ["x and ", sql`x and ${joined(" or ")}`],
])("a join that nothing splits is sent as it is: %j", (text, fragment) => {
  expect(sql.toSQL(fragment).text).toBe(text);
});

test.each<[string, SqlFragment]>([
  ["x && (a || b)", sql`x && ${joined(" || ", "a", "b")}`],
  ["(a || b) && (c xor d) && e | f", joined(" && ", "a || b", "c xor d", "e | f")],
  ["x and ((a or b) xor c)", sql`x and ${joined(" xor ", "a or b", "c")}`],
  ["!(a and b)", sql`!${both}`],
  ["x and (a # one\n or b)", sql`x and ${joined(" or ", "a # one", "b")}`],
  ["x and a | b", sql`x and ${joined(" | ", "a", "b")}`],
])("MySQL's own logical operators count: %j", (text, fragment) => {
  expect(sql.toSQL(fragment, "mysql").text).toBe(text);
});

test("a join that a loop has nested 20,000 deep gets one pair of parentheses", () => {
  let any = sql`${0}`;
  for (let at = 1; at < 20_000; at++) any = sql.join([any, at], sql` or `);
  expect(sql.toSQL(sql`x and ${any}`).text.match(/[()]/g)).toEqual(["(", ")"]);
});
