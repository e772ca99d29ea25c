/**
 * The result of `sql(…)`, and the text that it stands for. At the start of an item its clause decides that, as in postgres.js
 * 4. Elsewhere, and for a value that does not suit the clause, the last keyword does, as in version 3.
 *
 * @module
 */

import { UsageError } from "../../../../../mod.ts";
import { identifier, raw } from "../../../../../src/statement/tag/compose.ts";
import {
  fragment,
  isSqlFragment,
  NEST,
  type SqlFragment,
} from "../../../../../src/statement/tag/fragment.ts";
import type { Clause, Position } from "./clauses.ts";
import { refusal } from "../errors.ts";
import { ArrayToCast, isPlainObject, NoStatement, ValueOrRow } from "../values/typed.ts";
import type { Row } from "../types.ts";

/** The clauses for which postgres.js 3 takes its keywords. `as`, `returning` and `(` are as `select`. */
const OF_KEYWORD: Readonly<Record<string, Clause>> = {
  insert: "insert",
  update: "update",
  values: "values",
  in: "in",
};

const NOWHERE: Position = {
  clause: undefined,
  keyword: undefined,
  anyKeyword: undefined,
  columns: [],
};
const IN_A_ROW: Position = { ...NOWHERE, clause: "values" };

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

  /** Whether it stands for the same names everywhere. */
  get isName(): boolean {
    return typeof this.first === "string" || isFragment(this.first);
  }

  /** @param isLast whether its clause has nothing after it, or a comma */
  at(position: Position = NOWHERE, isLast = false): SqlFragment {
    const { first, rest } = this;
    if (this.isName) return this.#names([first, ...rest]);
    if (typeof first !== "object" || first === null) {
      throw new UsageError(
        `sql(…) takes a name, a list or an object, and was given ${
          first === null ? "null" : typeof first
        }`,
      );
    }
    const { clause, keyword, anyKeyword } = position;
    if (clause === "insert" && isListOfColumns(first)) return this.#columns(first);
    for (const one of [clause, clauseOf(keyword), clauseOf(anyKeyword)]) {
      const text = one &&
        (Array.isArray(first)
          ? this.#ofList(one, first, position)
          : this.#ofObject(one, first, isLast));
      if (text) return text;
    }
    if (Array.isArray(first)) return this.#names(first);
    throw new UsageError("sql(object) needs insert, set or select before it in its template");
  }

  /** `undefined`: a list does not suit the clause. */
  #ofList(clause: Clause, items: unknown[], position: Position): SqlFragment | undefined {
    switch (clause) {
      case "insert":
        return isListOfColumns(items) ? undefined : this.#insert(items as Row[]);
      case "in":
      case "values":
      case "table":
        return this.#tuples(clause, items, position);
      case "inner":
        // In postgres.js 3 these are names.
        return items.length > 0 && items.every((one) => typeof one === "string")
          ? undefined
          : this.#tuples(clause, items, position);
      case "names":
      case "select":
      case "update":
        return items.every(isNameOrFragment) ? this.#names(items) : undefined;
      case "call":
      default:
        return undefined;
    }
  }

  #ofObject(clause: Clause, row: Row, isLast: boolean): SqlFragment | undefined {
    const keys = this.#keysOf(row);
    const pairs = (between: string, isNameFirst = true): SqlFragment =>
      list(keys.map((key) => {
        const pair = [this.#name(key), valueOf(row[key])];
        return fragment(["", between, ""], isNameFirst ? pair : pair.toReversed());
      }));
    switch (clause) {
      case "insert":
        return this.#insert([row]);
      case "update":
        // Further assignments may follow without a comma.
        if (keys.length === 0 && isLast) throw noColumns("update");
        return pairs("=");
      case "select":
        return pairs(" as ", false);
      case "call":
        return pairs(" => ");
      case "names":
        return undefined;
      case "in":
      case "inner":
      case "table":
      case "values":
      default:
        return this.#rows(clause, [row]);
    }
  }

  /** For `insert … select`. */
  #columns(items: readonly unknown[]): SqlFragment {
    const names = [...items, ...this.rest.flat()];
    if (names.length === 0) throw noColumns("insert");
    return fragment(["(", ")"], [this.#names(names)]);
  }

  #insert(rows: readonly Row[]): SqlFragment {
    const keys = this.#keysOf(rows[0]);
    if (keys.length === 0) throw noColumns("insert");
    return fragment(["(", ")values", ""], [this.#names(keys), tuples(rows, keys, valueOf)]);
  }

  /** A list of rows, or of the values of one row. */
  #tuples(clause: Clause, items: unknown[], position: Position): SqlFragment {
    const [head] = items, isObject = isPlainObject(head);
    const hasRows = Array.isArray(head) ||
      typeof head === "object" && head !== null && typeof this.rest.flat()[0] === "string" ||
      isObject && this.#isRow(clause, head, position);
    if (hasRows) return this.#rows(clause, items as Row[]);
    const values = isObject
      ? items.map((one) => isPlainObject(one) ? new ValueOrRow(one, 0) : one)
      : items;
    return this.#rows(clause, [values]);
  }

  /** postgres.js 3 takes an object in a list for one value, which works for a column of the type JSON. */
  #isRow(clause: Clause, object: Row, { keyword, columns }: Position): boolean {
    if (clause === "inner") return keyword !== "values";
    if (clause !== "values") return clause === "table";
    const keys = Object.keys(object);
    return keys.length > 0 && keys.length === columns.length &&
      keys.every((key) => columns.includes(this.#toColumn(key)));
  }

  #rows(clause: Clause, rows: readonly Row[]): SqlFragment {
    const keys = this.#keysOf(rows[0]);
    if (keys.length === 0 && (clause === "in" || clause === "inner")) return raw("(null)");
    return tuples(rows, keys, clause === "table" ? valueToCast : valueOf);
  }

  #keysOf(row: Row | undefined): string[] {
    return this.rest.length > 0 ? this.rest.flat() as string[] : Object.keys(row ?? {});
  }

  #names(names: readonly unknown[]): SqlFragment {
    return list(names.map((name) => this.#name(name)));
  }

  #name(name: unknown): unknown {
    if (typeof name === "string") return identifier(...this.#toColumn(name).split("."));
    if (isNameOrFragment(name)) return valueOf(name);
    throw new UsageError(
      "Here sql([…]) stands for names. For values write `in ${sql(list)}`, without parentheses",
    );
  }
}

function clauseOf(keyword: string | undefined): Clause | undefined {
  return keyword === undefined ? undefined : OF_KEYWORD[keyword] ?? "select";
}

function isListOfColumns(value: unknown): value is unknown[] {
  return Array.isArray(value) && (value.length === 0 || isNameOrFragment(value[0]));
}

function isFragment(value: unknown): boolean {
  return typeof value === "object" && value !== null && (NEST in value || isSqlFragment(value));
}

function isNameOrFragment(value: unknown): boolean {
  return typeof value === "string" || isFragment(value) || value instanceof Dynamic && value.isName;
}

function noColumns(helper: string): Error {
  return refusal(
    "NO_COLUMNS",
    `The ${helper} helper got no columns`,
    ": give it a row with a key, or skip the statement",
  );
}

function valueOf(value: unknown): unknown {
  return value instanceof Dynamic ? value.at(IN_A_ROW) : value;
}

function valueToCast(value: unknown): unknown {
  return Array.isArray(value) && !isFragment(value[0]) ? new ArrayToCast(value, 0) : valueOf(value);
}

function list(items: readonly unknown[]): SqlFragment {
  return fragment(["", ...items.map((_, at) => at < items.length - 1 ? "," : "")], items);
}

/** `(…),(…)`, as one fragment: one for each row would take twice as long. */
function tuples(
  rows: readonly Row[],
  keys: readonly string[],
  convert: (value: unknown) => unknown,
): SqlFragment {
  if (keys.length === 0) return raw(rows.map(() => "()").join());
  const parts: string[] = [], values: unknown[] = [];
  for (const row of rows) {
    if (row === null || row === undefined) {
      throw new UsageError(`A row of sql([…]) is ${String(row)}: leave it out`);
    }
    let before = parts.length === 0 ? "(" : "),(";
    for (const key of keys) {
      parts.push(before);
      values.push(convert(row[key]));
      before = ",";
    }
  }
  parts.push(")");
  return fragment(parts, values);
}
