/**
 * Keeps the conditions of a `sql.join` with AND or OR together: each item, and the whole. Parentheses are added to the
 * rendered text, and only where an operator would split one. So a join that is no condition, as in `between 1 and 2` or
 * `after insert or update`, stays as it is.
 *
 * Precedence: PostgreSQL 18 manual, 4.1.6; MySQL 8.4 manual, 14.4.1.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { tokenize } from "../lexer.ts";
import { isMark, isWord, type Token } from "../span.ts";
import { codeTokens } from "./code-tokens.ts";

/** Precedences: a higher one binds tighter. `TIGHT` is that of every operator that is not logical. */
const [NONE, ASSIGN, OR, XOR, AND, NOT, TIGHT] = [0, 1, 2, 3, 4, 5, 6];

/** A separator that is a logical operator. */
export interface LogicalSeparator {
  readonly precedence: number;
  /** It ends in `not`. */
  readonly negates: boolean;
}

/** A join in a rendered text. */
export interface LogicalJoin {
  readonly separator: LogicalSeparator;
  /** The positions at which its items begin and end, in turn. */
  readonly bounds: number[];
  /** The renderer gets it from here, so that only a bundle with `sql.join` has this module. */
  readonly keepTogether: typeof keepTogether;
}

/** `undefined`: the text is anything but one logical operator, with or without a `not` after it. */
export function logicalSeparator(text: string, dialect: Dialect): LogicalSeparator | undefined {
  const { tokens } = tokenize(text, dialect);
  const precedence = logicalPrecedence(tokens, 0, dialect);
  if (precedence < OR) return undefined;
  const negates = isWord(tokens.at(-1), "not");
  // The lexer gives each character of MySQL's `||` a token.
  const length = (tokens[0]?.kind === "word" ? 1 : 2) + (negates ? 1 : 0);
  return tokens.length === length ? { precedence, negates } : undefined;
}

/** @param joins in the order in which they begin */
export function keepTogether(
  rendered: string,
  joins: readonly LogicalJoin[],
  dialect: Dialect,
): string {
  const bounds = joins.flatMap((join) => join.bounds).sort((a, b) => a - b);
  const { text, moved } = endComments(rendered, joins, bounds, dialect);
  const positions = bounds.map((at) => moved.get(at) ?? at);
  const tokens = codeTokens(text, dialect, positions);
  const indexes = indexesOf(tokens, positions);
  const grouping = new Grouping(tokens, dialect);
  for (const join of place(joins, (at) => indexes.get(moved.get(at) ?? at) ?? 0).reverse()) {
    grouping.add(join);
  }
  return grouping.insertInto(text);
}

/** For each of the sorted positions, the index of the first token that does not begin before it. */
function indexesOf(
  tokens: readonly Token[],
  positions: readonly number[],
): ReadonlyMap<number, number> {
  const indexes = new Map<number, number>();
  let index = 0;
  for (const at of positions) {
    while ((tokens[index]?.start ?? Infinity) < at) index++;
    indexes.set(at, index);
  }
  return indexes;
}

/** The tokens from `from` up to but without `to`. */
interface Range {
  readonly from: number;
  readonly to: number;
}

/** A join among the tokens. Where it begins or ends an item of another, that one looks at the operator beside it. */
interface PlacedJoin {
  readonly separator: LogicalSeparator;
  readonly items: readonly Range[];
  readonly beginsItem: boolean;
  readonly endsItem: boolean;
}

function place(joins: readonly LogicalJoin[], indexOf: (position: number) => number): PlacedJoin[] {
  const starts = new Set<number>(), ends = new Set<number>();
  return joins.map(({ separator, bounds }) => {
    const indexes = bounds.map(indexOf), items: Range[] = [];
    const beginsItem = starts.has(indexes[0] ?? -1), endsItem = ends.has(indexes.at(-1) ?? -1);
    for (let at = 0; at < indexes.length; at += 2) {
      const from = indexes[at] ?? 0, to = indexes[at + 1] ?? 0;
      items.push({ from, to });
      if (from === to) continue;
      starts.add(from);
      ends.add(to);
    }
    return { separator, items, beginsItem, endsItem };
  });
}

/** Adds a line break after each item or separator that ends in a line comment, which would hide what follows it. */
function endComments(
  rendered: string,
  joins: readonly LogicalJoin[],
  bounds: readonly number[],
  dialect: Dialect,
): { readonly text: string; readonly moved: ReadonlyMap<number, number> } {
  const moved = new Map<number, number>();
  if (!hasLineComment(rendered, dialect)) return { text: rendered, moved };
  const ends = new Set(joins.flatMap((join) => join.bounds.slice(1)));
  let text = "", from = 0;
  for (const at of bounds) {
    const piece = rendered.slice(from, at);
    text += ends.has(at) && endsInLineComment(piece, dialect) ? `${piece}\n` : piece;
    moved.set(at, text.length);
    from = at;
  }
  return { text: text + rendered.slice(from), moved };
}

/** A quick filter. */
function hasLineComment(text: string, dialect: Dialect): boolean {
  return text.includes("--") || (dialect === "mysql" && text.includes("#"));
}

function endsInLineComment(text: string, dialect: Dialect): boolean {
  const { tokens, complete } = tokenize(`${text} next`, dialect);
  return complete && (tokens.at(-1)?.end ?? 0) <= text.length;
}

interface Expression extends Range {
  /** The lowest of its operators outside parentheses. */
  readonly precedence: number;
}

/** Collects the parentheses of one text. Inner joins come first, so that each token is read once. */
class Grouping {
  readonly #tokens: readonly Token[];
  readonly #dialect: Dialect;
  /** The outermost join so far that begins at each token. */
  readonly #joins = new Map<number, Expression>();
  readonly #parentheses: { readonly at: number; readonly mark: "(" | ")" }[] = [];

  constructor(tokens: readonly Token[], dialect: Dialect) {
    this.#tokens = tokens;
    this.#dialect = dialect;
  }

  add(join: PlacedJoin): void {
    const { precedence, negates } = join.separator;
    const items = join.items.map((range, at) => this.#item(range, at === 0));
    const [first] = items, last = items.at(-1);
    if (!first || !last) return;
    for (const item of first === last ? [] : items) {
      this.#enclose(item, negates && item !== first ? NOT : precedence);
    }
    // With an empty item at an end, the join only continues the text around it. In a string all items are empty.
    if (first.from === first.to || last.from === last.to) return;
    const whole = first === last ? first : { from: first.from, to: last.to, precedence };
    this.#joins.set(whole.from, this.#enclose(whole, this.#precedenceAround(whole, join)));
  }

  insertInto(text: string): string {
    let written = "", from = 0;
    this.#parentheses.sort((a, b) =>
      a.at - b.at || Number(a.mark === "(") - Number(b.mark === "(")
    );
    for (const { at, mark } of this.#parentheses) {
      written += text.slice(from, at) + mark;
      from = at;
    }
    return written + text.slice(from);
  }

  /** The first item may begin with the statement or the clause that the conditions belong to. */
  #item({ from: start, to }: Range, isFirst: boolean): Expression {
    let from = start, precedence = NOT, depth = 0;
    for (let at = start; at < to; at++) {
      const token = this.#tokens[at], inner = this.#joins.get(at);
      if (inner) {
        if (depth <= 0) precedence = Math.min(precedence, inner.precedence);
        at = inner.to - 1;
      } else if (isMark(token, "(")) depth++;
      else if (isMark(token, ")")) depth--;
      else if (depth > 0) continue;
      else if (isFirst && (isWord(token, "where") || isWord(token, "having"))) {
        from = at + 1;
        precedence = NOT;
      } else {
        const own = logicalPrecedence(this.#tokens, at, this.#dialect);
        if (own !== NONE) precedence = Math.min(precedence, own);
      }
    }
    return { from, to, precedence: to - from > 1 ? precedence : TIGHT };
  }

  /** Puts an expression into parentheses if an operator beside it binds tighter than its own. */
  #enclose(expression: Expression, beside: number): Expression {
    const { from, to, precedence } = expression;
    const first = this.#tokens[from], last = this.#tokens[to - 1];
    if (precedence >= beside || !first || !last) return expression;
    this.#parentheses.push({ at: first.start, mark: "(" }, { at: last.end, mark: ")" });
    return { from, to, precedence: TIGHT };
  }

  /** The higher one of the operators before and after an expression. */
  #precedenceAround({ from, to }: Range, { beginsItem, endsItem }: PlacedJoin): number {
    if (BEFORE_BOUNDS.some((word) => isWord(this.#tokens[from - 1], word))) return NONE;
    return Math.max(
      beginsItem ? NONE : this.#precedenceBefore(from),
      endsItem ? NONE : this.#precedenceAfter(to),
    );
  }

  #precedenceBefore(from: number): number {
    const isDistinct = isWord(this.#tokens[from - 1], "from") &&
      isWord(this.#tokens[from - 2], "distinct");
    return isDistinct ? TIGHT : this.#precedenceOf(from - 1);
  }

  #precedenceAfter(to: number): number {
    const token = this.#tokens[to];
    const isTight = isMark(token, "::") || AFTER_OPERAND.some((word) => isWord(token, word));
    return isTight ? TIGHT : this.#precedenceOf(to);
  }

  #precedenceOf(at: number): number {
    const token = this.#tokens[at];
    const logical = logicalPrecedence(this.#tokens, at, this.#dialect);
    if (logical !== NONE) return logical;
    if (isWord(token, "not")) return NOT;
    // MySQL's placeholder is an operator to the lexer.
    const isOperator = token?.kind === "operator" && token.text !== "?";
    return isOperator || token?.kind === "executable" ? TIGHT : NONE;
  }
}

/** After these, the two items are the bounds of a range. */
const BEFORE_BOUNDS = ["between", "symmetric", "asymmetric"];
/** The operators that are words, and follow their first operand. */
const AFTER_OPERAND = ["is", "isnull", "notnull", "in", "not", "between", "like"];

/** The precedence of a token that is, or is a half of, an operator that binds less tightly than NOT. */
function logicalPrecedence(tokens: readonly Token[], at: number, dialect: Dialect): number {
  const token = tokens[at];
  if (isWord(token, "or")) return OR;
  if (isWord(token, "and")) return AND;
  if (dialect !== "mysql" || token === undefined) return NONE;
  if (isWord(token, "xor")) return XOR;
  if (isMark(token, ":=")) return ASSIGN;
  const { kind, text, start } = token;
  if (kind !== "operator" || (text !== "|" && text !== "&")) return NONE;
  const isDoubled = [tokens[at - 1], tokens[at + 1]].some((other) =>
    other?.kind === kind && other.text === text && Math.abs(other.start - start) === 1
  );
  if (!isDoubled) return NONE;
  return text === "|" ? OR : AND;
}
