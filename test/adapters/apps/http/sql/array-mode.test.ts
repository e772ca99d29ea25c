import { expect, test } from "vitest";
import { ResponseLimit } from "../../../../../adapters/apps/http/results/response-limit.ts";
import { neonFormat } from "../../../../../adapters/apps/http/sql/reply.ts";
import { rowFormatOf, type SqlBody } from "../../../../../adapters/apps/http/sql/request.ts";
import type { RawRow, Result } from "../../../../../mod.ts";

const RESULT: Result<RawRow> = {
  kind: "rows",
  rows: [["1", "x"]],
  fields: [{ name: "n", type: 23 }, { name: "t", type: 25 }],
  rowsAffected: 1,
  attempts: 1,
  elapsedMs: 1,
  servedBy: "a",
};
const LIMITS = { maxRows: 10, maxResultBytes: 1_000 };
const query = "select 1 as n, 'x' as t";
const AS_ARRAY = { rowAsArray: true, rows: [[1, "x"]] };
const AS_OBJECT = { rowAsArray: false, rows: [{ n: 1, t: "x" }] };

/** Neon's proxy has the same precedence (`proxy/src/serverless/sql_over_http.rs`). */
test("a statement's arrayMode overrides the Neon-Array-Mode header", () => {
  const ask = (body: SqlBody, header: string) => {
    const headers = new Headers({ "Neon-Array-Mode": header });
    const format = neonFormat(rowFormatOf(headers), "queries" in body ? body.queries : [body]);
    const limit = new ResponseLimit(LIMITS, { format, ifCancelled: () => "no" });
    return JSON.parse(limit.body("queries" in body ? [RESULT, RESULT] : RESULT).text) as object;
  };
  expect(ask({ query, arrayMode: true }, "false")).toMatchObject(AS_ARRAY);
  expect(ask({ query, arrayMode: false }, "true")).toMatchObject(AS_OBJECT);
  expect(ask({ query }, "true")).toMatchObject(AS_ARRAY);
  const queries = [{ query, arrayMode: true }, { query }];
  expect(ask({ queries }, "false")).toMatchObject({ results: [AS_ARRAY, AS_OBJECT] });
});
