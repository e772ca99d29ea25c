/**
 * Makes holdfast's fragments of a template. `sql(…)` becomes names or values, by the last keyword before it.
 *
 * @module
 */

import { UsageError } from "../../../../mod.ts";
import { EMPTY, identifier, raw } from "../../../../src/statement/tag/compose.ts";
import {
  checkedText,
  fragment,
  type SqlFragment,
  withRewrite,
} from "../../../../src/statement/tag/fragment.ts";
import { refusal } from "./errors.ts";
import type { Row } from "./types.ts";

/** Fails if it is awaited, as `await sql("select …")` is whose tag was forgotten. */
export class NoStatement {
  // oxlint-disable-next-line unicorn/no-thenable -- see above
  then(): never {
    throw refusal("NOT_TAGGED_CALL", "This is no statement: write sql`…`, or sql.unsafe(text)");
  }

  catch(): never {
    return this.then();
  }

  finally(): never {
    return this.then();
  }
}

/** The result of `sql(…)`. */
export class Dynamic extends NoStatement {
  readonly first: unknown;
  readonly rest: readonly unknown[];
  readonly #toColumn: (name: string) => string;

  constructor(first: unknown, rest: readonly unknown[], toColumn: (name: string) => string) {
    super();
    this.first = first;
    this.rest = rest;
    this.#toColumn = toColumn;
  }

  /** Its fragment after a keyword. */
  after(keyword: string | undefined): SqlFragment {
    const { first, rest } = this;
    if (typeof first === "string") return this.#names([first, ...rest]);
    if (typeof first !== "object" || first === null) {
      throw new UsageError(
        `sql(…) takes a name, a list or an object, and was given ${
          first === null ? "null" : typeof first
        }`,
      );
    }
    const isList = Array.isArray(first);
    const hasRows = isList && (keyword === "insert" || Array.isArray(first[0]));
    const rows = (hasRows ? first : [first]) as Row[];
    const columns = rest.length > 0 ? rest.flat() as string[] : Object.keys(rows[0] ?? {});
    const tuples = () =>
      list(rows.map((row) => list(columns.map((name) => valueOf(row[name])), "(", ")")));
    const pairs = (pair: (name: SqlFragment, value: unknown) => SqlFragment) =>
      list(columns.map((name) => pair(this.#names([name]), valueOf((first as Row)[name]))));
    switch (keyword) {
      case "insert":
        if (rows.length === 0) throw new UsageError("sql(…) was given no row to insert");
        return fragment(["(", ")values", ""], [this.#names(columns), tuples()]);
      case "update":
        return pairs((name, value) => fragment(["", "=", ""], [name, value]));
      case "in":
      case "values":
        return keyword === "in" && columns.length === 0 ? raw("(null)") : tuples();
      case undefined:
      default:
        if (isList) return this.#names(first);
        if (keyword === undefined) {
          throw new UsageError(
            "sql(object) needs insert, update or select before it in its template",
          );
        }
        return pairs((name, value) => fragment(["", " as ", ""], [value, name]));
    }
  }

  #names(names: readonly unknown[]): SqlFragment {
    return list(names.map((name) => {
      if (typeof name === "string") return identifier(...this.#toColumn(name).split("."));
      throw new UsageError(
        "Here sql([…]) stands for names. For values write `in ${sql(list)}`, without parentheses",
      );
    }));
  }
}

function valueOf(value: unknown): unknown {
  return value instanceof Dynamic ? value.after("values") : value;
}

function list(items: readonly unknown[], open = "", close = ""): SqlFragment {
  if (items.length === 0) return raw(open + close);
  return fragment([open, ...items.slice(1).map(() => ","), close], items);
}

/** An opening parenthesis counts too, as before the columns of an insert. */
const KEYWORDS = /(?<=^|[\s(])(?:insert|update|values|in|select|returning|as|\()(?=$|[\s(])/gi;

export function templateOf(strings: readonly string[], values: readonly unknown[]): SqlFragment {
  const parts = strings.map(checkedText), whole = fragment(parts, values);
  if (!values.some((value) => value instanceof Dynamic)) return whole;
  // Only the text of this template counts, with what is nested in it.
  return withRewrite(whole, ({ textBefore: { length: start } }) =>
    fragment(
      parts,
      values.map((value) =>
        value instanceof Dynamic
          ? withRewrite(EMPTY, ({ textBefore }) =>
            value.after(
              typeof value.first === "string" ? undefined : lastKeyword(textBefore.slice(start)),
            ))
          : value
      ),
    ));
}

function lastKeyword(text: string): string | undefined {
  return text.match(KEYWORDS)?.at(-1)?.toLowerCase();
}
