import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Dialect } from "../../../src/model/statement.ts";
import { classify } from "../../../src/statement/classify.ts";
import { skipElements } from "../../../src/statement/lists.ts";
import { analyse } from "../../../src/statement/placeholders.ts";
import { tokenize } from "../../../src/statement/lexer.ts";
import { statement } from "./grammar.ts";

const textsOf = (text: string): string[] =>
  tokenize(text, "postgres", skipElements).tokens
    .map(({ start, end }) => text.slice(start, end));

test.each([
  ["in (1, -2, 3.5 ,'a', $4, ?, null, 7)", "in ( 1 , 7 )"],
  ["values (1, 'a'), (2, 'b') ,(3, NULL), (4, 'd')", "values ( 1 , 'a' ) , ( 4 , 'd' )"],
  ["(1, 2, f(3), 4, 5, 6)", "( 1 , f ( 3 ) , 6 )"],
  ["(1, 'it''s', 'a\\', 1e3, 'b', 2)", "( 1 , 'it''s' , 'a\\' , 1e3 , 2 )"],
  ["(1, 2::int, nullif, 3 -- ,\n, 4, 5)", "( 1 , 2 :: int , nullif , 3 , 5 )"],
  ['(a "," (1), f(2), 3)', '( a "," ( 1 ) , f ( 2 ) , 3 )'],
  ["(1, (2, (3, 4)), (5), (6, g()), 7)", "( 1 , ( 2 , ( 3 , 4 ) ) , ( 6 , g ( ) ) , 7 )"],
])("%s is read as %s", (text, read) => {
  expect(textsOf(text).join(" ")).toBe(read);
});

test.each([
  ["values", `in (0${", 1".repeat(2_000_000)})`, 6],
  ["rows", `values (0)${",(1, 'a')".repeat(500_000)}`, 10],
  ["values in one row", `values (0), (0${", 1".repeat(2_000_000)}), (0)`, 14],
])("a list of very many %s takes a few tokens", (_, text, count) => {
  expect(textsOf(text)).toHaveLength(count);
});

const element = fc.constantFrom(
  ..."1|-2|'a'|'a''b'|'\\'|$1|?|null|default|f(1)|(1, 2)|(3, nextval('s'))|x|\"q\"|'('|')'|1st|/* , */ 1"
    .split("|"),
);
const list = fc.array(element, { minLength: 1, maxLength: 8 });

test("classify() gives the same result with and without the fast path for lists", async () => {
  await fc.assert(
    fc.property(
      fc.oneof(
        statement,
        list.map((all) => `select a from t where b in (${all.join(", ")})`),
        list.map((all) => `select ${all.join(",")} `),
      ),
      fc.constantFrom<Dialect>("postgres", "mysql"),
      (text, dialect) => {
        // A comment is nothing plain, so that each element is read.
        const read = text.replaceAll(",", "/**/,/**/");
        expect(classify(text, { dialect })).toEqual(classify(read, { dialect }));
      },
    ),
    { numRuns: 3_000 },
  );
});

test("analyse() finds the same placeholders with and without the fast path for lists", async () => {
  const texts = fc.tuple(
    fc.constantFrom(
      "select a from t where b in (#)",
      "prepare q as select #",
      "select 1; select #",
      "#",
    ),
    fc.oneof(list, fc.array(fc.constantFrom("?", "(?, ?)", "??", "a ? 'b'", "'?'", "1", "-?"))),
  ).map(([frame, all]) => frame.replace("#", () => all.join(", ")));
  await fc.assert(
    fc.property(texts, fc.constantFrom<Dialect>("postgres", "mysql"), (text, dialect) => {
      const read = analyse(text.replaceAll(",", "/**/,/**/"), dialect);
      const plain = { ...read, text: read.text.replaceAll("/**/,/**/", ",") };
      expect(analyse(text, dialect)).toEqual(plain);
    }),
    { numRuns: 3_000 },
  );
});
