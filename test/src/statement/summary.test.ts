import { describe, expect, test } from "vitest";
import { summarize, withoutLiterals } from "../../../src/statement/summary.ts";

describe("summarize()", () => {
  // The first five are the examples of OpenTelemetry's conventions.
  test.each([
    ["SELECT * FROM wuser_table WHERE username = ?", "SELECT wuser_table"],
    [
      "INSERT INTO shipping_details (order_id) SELECT order_id FROM orders WHERE order_id = ?",
      "INSERT shipping_details SELECT orders",
    ],
    [
      "SELECT * FROM songs, artists WHERE songs.artist_id = artists.id",
      "SELECT songs artists",
    ],
    [
      "SELECT order_date FROM (SELECT * FROM orders o JOIN customers c ON o.c_id = c.id)",
      "SELECT SELECT orders customers",
    ],
    ['SELECT * FROM "song list"', 'SELECT "song list"'],
    ["select extract(year from d) from t where a is distinct from b for update", "select t"],
    ["select * from generate_series(1, 3) g, app.t order by a, b", "select app.t"],
    [
      "with gone as (delete from old returning *) insert into archive select * from gone",
      "delete old insert archive select gone",
    ],
    ["insert into t (id) values (1) on conflict (id) do update set x = 2", "insert t"],
    ["update only accounts set balance = 'secret'", "update accounts"],
    ["create unique index concurrently i on t (a)", "create index i"],
    ["create table if not exists t (a int references b on delete cascade)", "create table t"],
    ["truncate table t", "truncate t"],
    ["copy t from stdin", "copy t"],
    ["call place_order('secret')", "call place_order"],
    ["begin isolation level serializable", "begin"],
    ["select 1; delete from b", "select delete b"],
    ["select 'open", "select"],
    ["", ""],
  ])("%s → %s", (text, summary) => {
    expect(summarize(text, "postgres")).toBe(summary);
  });

  test("truncates to 255 characters, at the end of a name", () => {
    const tables = Array.from({ length: 100 }, (_, n) => `table_${n}`);
    const summary = summarize(`select * from ${tables.join(", ")}`, "postgres");
    expect(summary.length).toBeLessThanOrEqual(255);
    expect(tables).toContain(summary.split(" ").at(-1));
  });
});

describe("withoutLiterals()", () => {
  test.each(
    [
      ["select 'a''b', 1.5e3, $1, E'\\'x' from t", "postgres", "select ?, ?, $1, ? from t"],
      ["do $x$ begin drop it; end $x$", "postgres", "do ?"],
      ["select 1 /* for Ann */ + 2 -- and Bob", "postgres", "select ? + ?"],
      ['select "Ann", `name` from t # Bob', "mysql", "select ?, `name` from t"],
      ["select a from t where b = 'half", "postgres", "select a from t where b = …"],
    ] as const,
  )("%s", (text, dialect, shown) => {
    expect(withoutLiterals(text, dialect)).toBe(shown);
  });

  test("truncates very long SQL without exposing part of a literal", () => {
    const rows = Array.from({ length: 5_000 }, () => "('secret')").join(", ");
    const shown = withoutLiterals(`insert into t values ${rows}`, "postgres");
    expect(shown).toMatch(/^insert into t values \(\?\), .* …$/);
    expect(shown).not.toContain("sec");
  });
});
