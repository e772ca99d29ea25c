/**
 * The text of a statement: a template, or a text with placeholders.
 *
 * @module
 */

import { type SqlFragment, UsageError } from "../../../../mod.ts";
import { raw } from "../../../../src/statement/tag/compose.ts";
import {
  checkedText,
  fragment,
  render,
  withRewrite,
} from "../../../../src/statement/tag/fragment.ts";

/** A text with `$1`, `$2` and so on, and their values. */
export interface ParameterizedQuery {
  /** The text. */
  readonly query: string;
  /** The values. */
  // oxlint-disable-next-line typescript/no-explicit-any -- programs pass them on to other drivers
  readonly params: any[];
}

/** The result of `sql.unsafe()`. */
export class UnsafeRawSql {
  /** The text. */
  readonly sql: string;

  constructor(sql: string) {
    this.sql = sql;
  }
}

/** A template with its values. */
export class SqlTemplate {
  /** @internal Always set. It is optional so that the driver's class fits this type, which Drizzle asks for. */
  readonly fragment?: SqlFragment;
  /** The texts around the values. */
  readonly strings: readonly string[];
  /** The values. */
  readonly values: unknown[];

  constructor(strings: readonly string[], values: readonly unknown[]) {
    this.strings = strings;
    this.values = [...values];
    this.fragment = fragment(strings.map(checkedText), values.map(partOf));
  }

  /** The text and the values that are sent, with those of nested statements. */
  toParameterizedQuery(): ParameterizedQuery {
    const { text: query, params } = render(textOf(this), "postgres");
    return { query, params: [...params] };
  }
}

export type QueryData = SqlTemplate | ParameterizedQuery;

function partOf(value: unknown): unknown {
  if (value instanceof UnsafeRawSql) return raw(String(value.sql));
  // The server cannot tell that the hexadecimal text stands for bytes.
  return ArrayBuffer.isView(value) ? fragment(["", "::bytea"], [value]) : value;
}

export function textOf(data: QueryData): SqlFragment {
  return data instanceof SqlTemplate ? data.fragment as SqlFragment : raw(data.query);
}

/** The numbers of a text's own placeholders would be wrong in another statement. */
export function nestedText(data: QueryData): SqlFragment {
  if (data instanceof SqlTemplate || data.params.length === 0) return textOf(data);
  return withRewrite(textOf(data), () => {
    throw new UsageError(
      "This query is not composable: nest sql`…`, and no sql.query() with values",
    );
  });
}
