/**
 * Fragments: SQL whose text and values stay separate until they are rendered for a dialect.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { FRAGMENT } from "../../model/parameter-rule.ts";
import type { Dialect } from "../../model/statement.ts";

/** A fragment of SQL, made by the `sql` tag. It is immutable. */
export interface SqlFragment {
  /** Whether the fragment is SQL text with values, or a name to be quoted. */
  readonly kind: "text" | "identifier";
  /** The texts between the values, one more than there are values. For an identifier: its names. */
  readonly parts: readonly string[];
  /** The values: nested fragments and parameters. */
  readonly values: readonly unknown[];
}

/** The statement into which a fragment is being rendered. */
export interface RenderContext {
  readonly dialect: Dialect;
  readonly textBefore: string;
  /** With one parameter for each value it would have more than PostgreSQL takes. */
  readonly isOverLimit: boolean;
}

/**
 * A fragment that may be sent in another form. Fingerprints of idempotency keys are made of `parts` and `values`, so those
 * must stay the same from release to release, while the other form may change.
 */
export interface RewritableFragment extends SqlFragment {
  /** `undefined`: the fragment is rendered as it is. */
  readonly rewrite?: (context: RenderContext) => SqlFragment | undefined;
}

/** Whether a value is a fragment. Fragments from another copy of the package count as well. */
export function isSqlFragment(value: unknown): value is SqlFragment {
  return typeof value === "object" && value !== null && FRAGMENT in value;
}

/** The `sql` tag without its properties, which a bundle can then leave out. */
export function template(
  strings: TemplateStringsArray,
  ...values: readonly unknown[]
): SqlFragment {
  if (!Array.isArray(strings) || !Object.hasOwn(strings, "raw")) {
    throw new UsageError("sql is a template tag: write sql`…${value}…`, not sql(…)");
  }
  return fragment(strings.map(checkedText), values);
}

/** A template with a malformed escape such as `\u` has no text at all. */
export function checkedText(text: unknown): string {
  if (typeof text === "string") return text;
  throw new UsageError("The text of an SQL fragment is not a string, or holds a malformed escape");
}

/** Makes a fragment of copies of the two lists. */
export function fragment(
  parts: readonly string[],
  values: readonly unknown[],
  kind: "text" | "identifier" = "text",
): SqlFragment {
  return Object.freeze({
    [FRAGMENT]: true,
    kind,
    parts: Object.freeze([...parts]),
    values: Object.freeze([...values]),
  });
}
