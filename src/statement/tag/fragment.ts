/**
 * Fragments: SQL whose text and values stay separate until they are rendered for a dialect.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { FRAGMENT } from "../../model/values/parameter-rule.ts";
import type { SessionSettings } from "../../model/session-settings.ts";
import type { Dialect } from "../../model/statement.ts";
import { isWordPart } from "../chars.ts";
import { partsOf } from "./backslashes.ts";
import type { ColumnSettings } from "./column-case.ts";
import type { LogicalJoin } from "./conditions.ts";
import { quoteName } from "../../model/values/spelling.ts";

/** A fragment of SQL, made by the `sql` tag. It is immutable. */
export interface SqlFragment {
  /** Whether the fragment is SQL text with values, or a name to be quoted. */
  readonly kind: "text" | "identifier";
  /** The texts between the values, one more than there are values. For an identifier: its names. */
  readonly parts: readonly string[];
  /** The values: nested fragments and parameters. */
  readonly values: readonly unknown[];
}

/** What decides where, and as whom, the statements of a session, a transaction or a reserved connection run. */
export interface StatementOwner<
  Client = { readonly dialect: Dialect; readonly settings: ColumnSettings },
> {
  readonly client: Client;
  readonly settings: SessionSettings | undefined;
  readonly withoutTenant: boolean;
  /** The connection of a transaction or a reservation. */
  readonly connection: object | undefined;
}

/** The statement into which a fragment is being rendered. */
export interface RenderContext {
  readonly dialect: Dialect;
  /** `undefined`: the statement is only shown. */
  readonly sender: StatementOwner | undefined;
  readonly textBefore: string;
  /** With one parameter for each value it would have more than PostgreSQL takes. */
  readonly isOverLimit: boolean;
  /** The text is not sent: it is for the digest of a transaction's first statement, and must stay as stored digests have it. */
  readonly isForDigest: boolean;
  /** Collects the joins with AND or OR, which get their parentheses when the whole text is known. */
  readonly joins: LogicalJoin[];
}

/**
 * A fragment that may be sent in another form. Fingerprints of idempotency keys are made of `parts` and `values`, so those
 * must stay the same from release to release, while the other form may change, unless it `isForDigest`.
 */
export interface RewritableFragment extends SqlFragment {
  /** `undefined`: the fragment is rendered as it is. Throws to refuse the statement. */
  readonly rewrite?: (context: RenderContext) => SqlFragment | undefined;
}

/** Whether a value is a fragment. Fragments from another copy of the package count as well. */
export function isSqlFragment(value: unknown): value is SqlFragment {
  return typeof value === "object" && value !== null && FRAGMENT in value;
}

/** The method by which the promise of a `db.sql` becomes a fragment. Two copies of the package share it. */
export const NEST: unique symbol = Symbol.for("holdfast.nest");

/** The fragment of a `db.sql`, which then does not run alone. Any other value stays as it is. */
export function nested<T>(value: T): T | SqlFragment {
  return (value as { [NEST]?: () => SqlFragment } | undefined)?.[NEST]?.() ?? value;
}

/** A statement of `lazySql`. */
export interface LazyFragment extends SqlFragment {
  startIn(transaction: unknown): Promise<unknown>;
}

/** Whether a value is a statement of `lazySql`, also of another copy of the package. */
export function isLazy(value: unknown): value is LazyFragment {
  return isSqlFragment(value) && "startIn" in value;
}

/** A list of statements stands for their texts one after the other, as in postgres.js. */
function nestedList(list: readonly unknown[]): unknown {
  for (const one of list) {
    if (typeof one !== "object" || one === null || !(NEST in one || isLazy(one))) continue;
    const all = list.map(nested);
    // A list with other values is refused when it is sent.
    return all.every(isSqlFragment) ? fragment(["", ...all.map(() => " ")], all) : all;
  }
  return list;
}

/** The `sql` tag without its properties, which a bundle can then leave out. */
export function template(
  strings: TemplateStringsArray,
  ...values: readonly unknown[]
): SqlFragment {
  return hasBackslash(strings)
    ? templateWithBackslashes(strings, values)
    : fragment(strings, values);
}

/** As `template`, for a fragment that no application gets. Freezing it would take a third of the time of `db.sql`. */
export function ownTemplate(strings: TemplateStringsArray, values: unknown[]): SqlFragment {
  if (hasBackslash(strings)) return templateWithBackslashes(strings, values);
  return new Fragment("text", Object.isFrozen(strings) ? strings : [...strings], nestAll(values));
}

/** Throws unless the texts are a template's. */
function hasBackslash(strings: TemplateStringsArray): boolean {
  if (!Array.isArray(strings) || !Object.hasOwn(strings, "raw")) {
    throw new UsageError(
      "sql is a template tag: write sql`…${value}…`, not sql(…). For a name, a row or a list there are " +
        "sql.identifier(), sql.insert(), sql.update() and sql.in()",
    );
  }
  for (let at = 0; at < strings.length; at++) {
    // A backslash makes the source longer than the text.
    const text: unknown = strings[at];
    if (typeof text !== "string" || text.length !== strings.raw?.[at]?.length) return true;
  }
  return false;
}

/** Its `parts` are the texts that JavaScript has made of the source, because fingerprints consist of those. */
function templateWithBackslashes(
  strings: TemplateStringsArray,
  values: readonly unknown[],
): SqlFragment {
  const { cooked, sent } = partsOf(strings);
  const whole = fragment(cooked, values);
  if (sent === undefined) return whole;
  return withRewrite(
    whole,
    ({ dialect, isForDigest }) =>
      isForDigest ? undefined : new Fragment("text", sent(dialect), whole.values),
  );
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
  const own = Object.freeze(nestAll([...values]));
  return Object.freeze(new Fragment(kind, Object.freeze([...parts]), own));
}

/** Replaces each `db.sql` in the list by its fragment. */
function nestAll(own: unknown[]): unknown[] {
  for (let at = 0; at < own.length; at++) {
    const value = own[at];
    if (typeof value === "object") {
      own[at] = Array.isArray(value) ? nestedList(value) : nested(value);
    }
  }
  return own;
}

/** The same fragment, with a function that may give it another form. */
export function withRewrite(
  { kind, parts, values }: SqlFragment,
  rewrite: NonNullable<RewritableFragment["rewrite"]>,
): RewritableFragment {
  const rewritable: SqlFragment & { rewrite?: typeof rewrite } = new Fragment(kind, parts, values);
  rewritable.rewrite = rewrite;
  return Object.freeze(rewritable);
}

/** Node, Deno, Bun and workerd print what this method returns. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

type FragmentClass = new (
  kind: SqlFragment["kind"],
  parts: readonly string[],
  values: readonly unknown[],
) => SqlFragment;

/** An expression, because `isolatedDeclarations` cannot describe a class with computed keys. */
export const Fragment: FragmentClass = class {
  readonly [FRAGMENT] = true;
  readonly kind;
  readonly parts;
  readonly values;

  constructor(kind: SqlFragment["kind"], parts: readonly string[], values: readonly unknown[]) {
    this.kind = kind;
    this.parts = parts;
    this.values = values;
  }

  [INSPECT](): object {
    try {
      return toSQL(this);
    } catch {
      return { parts: this.parts, values: this.values }; // a query with it says what is wrong
    }
  }
};

/** Implements `sql.toSQL`. It is no method, because programs may describe a fragment by its three fields. */
export function toSQL(of: SqlFragment, dialect: Dialect = "postgres"): ReturnType<typeof render> {
  if (isSqlFragment(nested(of)) && (dialect === "postgres" || dialect === "mysql")) {
    return render(nested(of), dialect);
  }
  throw new UsageError('sql.toSQL() takes a fragment, and "postgres" or "mysql"');
}

/** The most parameters that every connector to PostgreSQL sends. */
export const MAX_PARAMS = 65_533;

/** The present position in one nested fragment. */
interface FragmentCursor {
  readonly of: SqlFragment;
  next: number;
}

/**
 * Renders a fragment: the text with the dialect's placeholders (`$1`, `$2`, … or `?`), and its parameters.
 * Throws a `UsageError` for a fragment that contains itself, which only a forged one can.
 *
 * At the first parameter too many it starts over with `isOverLimit`, so that lists and inserts pack their values.
 */
export function render(
  whole: RewritableFragment,
  dialect: Dialect,
  sender?: StatementOwner & { readonly isForDigest?: boolean },
  isOverLimit = false,
): { readonly text: string; readonly params: readonly unknown[] } {
  const params: unknown[] = [];
  const joins: LogicalJoin[] = [];
  const isForDigest = sender?.isForDigest === true;
  const first =
    whole.rewrite?.({ dialect, sender, textBefore: "", isOverLimit, isForDigest, joins }) ?? whole;
  const open: FragmentCursor[] = [{ of: first, next: 0 }];
  let text = "";
  let isAfterNumber = false;
  /** Whether the last part ends like a word. Reading that from `text` would copy all of it each time. */
  let isAfterWord = false;
  const write = (part: string): void => {
    if (part === "") return;
    // Without the space, `${limit}0` would become the tenth parameter.
    text += isAfterNumber && isWordPart(part.charCodeAt(0)) ? ` ${part}` : part;
    isAfterNumber = false;
    isAfterWord = isWordPart(part.charCodeAt(part.length - 1));
  };
  for (let place = open.at(-1); place !== undefined; place = open.at(-1)) {
    const { of: { parts, values, kind }, next } = place;
    if (kind === "identifier") write(parts.map((name) => quoteName(name, dialect)).join("."));
    else write(parts[next] ?? "");
    place.next++;
    if (kind === "identifier" || next >= values.length) {
      open.pop();
      continue;
    }
    const value = values[next];
    if (isSqlFragment(value)) {
      if (open.length >= MAX_DEPTH) {
        throw new UsageError(`SQL fragments nest deeper than ${MAX_DEPTH}`);
      }
      const inner: RewritableFragment = value;
      const rewritten = inner.rewrite?.({
        dialect,
        sender,
        textBefore: text,
        isOverLimit,
        isForDigest,
        joins,
      });
      open.push({ of: rewritten ?? inner, next: 0 });
    } else {
      params.push(value);
      if (dialect === "mysql") text += "?";
      else if (params.length > MAX_PARAMS && !isOverLimit) {
        return render(whole, dialect, sender, true);
      } else {
        text += `${isAfterWord ? " " : ""}$${params.length}`;
        isAfterNumber = true;
        isAfterWord = true;
      }
    }
  }
  return { text: joins[0]?.keepTogether(text, joins, dialect) ?? text, params };
}

/** The text and the parameters of a statement that `client` has rendered, as the digest of a first statement has them. */
export function renderForDigest(
  whole: SqlFragment,
  client: StatementOwner["client"],
): ReturnType<typeof render> {
  const sender = { client, settings: undefined, withoutTenant: false, connection: undefined };
  return render(whole, client.dialect, { ...sender, isForDigest: true });
}

/** The deepest nesting. It is enough for any list that is built in a loop. */
const MAX_DEPTH = 100_000;
