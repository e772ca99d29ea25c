/** What a plan makes of a file's byte order mark and of the commands of psql. */

import { expect, test } from "vitest";
import { createPlans, planFor } from "../../../src/statement/statement-cache.ts";

const planOf = (text: string, dialect: "postgres" | "mysql" = "postgres") =>
  planFor(createPlans({ writingFunctions: [], readingFunctions: [] }), text, dialect);

test.each([
  ["\uFEFFselect 1", " select 1"],
  ["\\restrict k3y\r\nselect 1;\n\\unrestrict k3y", "             \r\nselect 1;\n               "],
  ["\uFEFF\\restrict k\nselect '\\restrict k'", "            \nselect '\\restrict k'"],
])("%j is sent with spaces, and is one read", (text, sent) => {
  expect(planOf(text)).toMatchObject({
    text: sent,
    placeholders: { text: sent },
    classification: { intent: "read", statements: 1 },
  });
});

test.each([
  "select '\n\\restrict k\n\\connect a\n', '\uFEFF'",
  "select $a$\n\\restrict k\n\\i x\n$a$",
  "/*\n\\restrict k\n\\set a\n*/ select 1 -- \\gset",
  'select 1 as "\n\\connect"',
  "select E'it\\'s \\n'",
  // With standard_conforming_strings off, this is one string.
  "select 'it\\'s \\n'",
  "copy t from stdin",
  "select '\n\\.\n' from stdin; select '\n\\.\n'",
])("%j stays as it is", (text) => {
  expect(planOf(text).text).toBe(text);
  expect(planOf(text).psqlCommand).toBeUndefined();
});

test("MySQL has no commands of psql", () => {
  expect(planOf("select \\N", "mysql").psqlCommand).toBeUndefined();
});

test.each([
  ["\\restrict k\r\nselect 1;\r\n\\connect shop secret", "\\connect in line 3", 25],
  ["select '😀' \\gset", "\\gset in line 1", 12],
  ["\\echo it's", "\\echo in line 1", 1],
  ["\\copy t from 'a.csv'", "\\copy in line 1", 1],
  ["select 1; COPY t (a, b) FROM stdin;\r\nit's\t\\N\r\n\\.\r\n", "\\. in line 3", 47],
])("%j is refused as a whole", (text, start, position) => {
  const { psqlCommand, classification } = planOf(text);
  expect(psqlCommand?.message).toContain(`${start} is a command of psql`);
  expect(psqlCommand?.message).not.toContain("secret");
  expect(psqlCommand?.position).toBe(position);
  expect(classification.statements).toBe(1);
});
