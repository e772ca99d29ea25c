/**
 * Finds the places where PostgreSQL infers a parameter's type from what stands beside it (its manual, "Type
 * Conversion"). Elsewhere an undeclared parameter is an error or a text, as in `$1 - interval '1 day'` and `select $1`.
 * In doubt a place has no type.
 *
 * @module
 */

import { tokenize } from "../../../../src/statement/lexer.ts";
import { type Token, wordsOf } from "../../../../src/statement/span.ts";
import { assignedWords } from "./column-values.ts";
import { usedOnce } from "./untyped-statement.ts";

/** One occurrence of a parameter in a text. */
export interface ParameterPlace {
  /** 0 for `$1`. */
  readonly index: number;
  readonly start: number;
  readonly end: number;
  /** `date`: the statement casts it to that type. `inferred`: the server gives it a type. */
  readonly type: "date" | "inferred" | "none";
}

const COMPARISON = /^(?:[<>=]|[<>!]=|<>|between|symmetric)$/;
/** Binds more tightly than a comparison, so that the parameter is only a part of the operand. */
const OPERATOR = /^(?:[-+]|\|\||at|::)$/;
/** Their arguments get one common type. */
const COMMON_TYPE =
  /^(?:coalesce|nullif|greatest|least|array_(?:append|prepend|remove|replace|positions?))$/;
/** Before a parenthesis that groups, or that makes a row. */
const BEFORE_GROUP = /^(?:\W+|and|or|not|where|on|when|having|between|row)$/;
const WITHOUT_TYPE = /^(?:\$\d+|'|null)$/;
const ENDS_SELECT_LIST = /^(?:from|where|on|returning|;)$/;

/** The places of a text's parameters, in their order. */
export function parameterPlaces(text: string): ParameterPlace[] {
  const { tokens } = tokenize(text, "postgres");
  const statement = new Expressions(tokens);
  const places = tokens.flatMap(({ kind, text: name, start, end }, at) =>
    kind === "param"
      ? { index: Number(name.slice(1)) - 1, start, end, type: statement.typeOf(at) }
      : []
  );
  if (!statement.matchesExpressions) return places;
  // The occurrences of one parameter have to stay one parameter.
  const isOnce = usedOnce(text);
  return places.map((one) => isOnce(one.index) ? one : { ...one, type: "none" });
}

/** The words of a text, with the nesting of its parentheses, brackets and CASE expressions. */
class Expressions {
  /** Whether the server looks for equal expressions, as in the select list and GROUP BY. */
  readonly matchesExpressions: boolean;
  readonly #words: readonly string[];
  readonly #assigned: ReadonlySet<number>;
  /** For each word the position of what encloses it, and for each opening word that of its closing one. */
  readonly #opening: number[] = [];
  readonly #closing = new Map<number, number>();
  /** The positions of each AND that belongs to a BETWEEN. */
  readonly #upperBounds = new Set<number>();
  /** By its opening word, whether a list or a CASE has an item with a type of its own. */
  readonly #hasTypedItem = new Map<number, boolean>();
  /** The positions of the words in the select list of an INSERT. */
  readonly #inserted = new Set<number>();
  /** The positions of the items of `(values …) as c (id, day)` whose column is cast by `c.day::date`. */
  readonly #castValues = new Set<number>();

  constructor(tokens: readonly Token[]) {
    const words = this.#words = wordsOf(tokens);
    this.#assigned = assignedWords(words);
    this.matchesExpressions = words.some((word, at) =>
      word === "group" || word === "distinct" && words[at + 1] !== "from"
    );
    const open: number[] = [], inBetween = new Set<number>();
    for (const [at, word] of words.entries()) {
      const level = open.at(-1) ?? -1;
      this.#opening.push(level);
      if (word === "(" || word === "[" || word === "case") open.push(at);
      else if (word === ")" || word === "]" || word === "end") {
        this.#closing.set(open.pop() ?? -1, at);
      } else if (word === "between") inBetween.add(level);
      else if (word === "and" && inBetween.delete(level)) this.#upperBounds.add(at);
    }
    // These give a parameter in the select list the type `text`.
    const isCombined = words.some((word) => /^(?:union|intersect|except)$/.test(word));
    if (!this.matchesExpressions && !isCombined) this.#findInserted();
    if (words.includes("values")) this.#findCastValues(tokens);
  }

  typeOf(at: number): ParameterPlace["type"] {
    const isDate = this.#castsToDate(at) || this.#castValues.has(at);
    return isDate ? "date" : this.#hasType(at) ? "inferred" : "none";
  }

  #castsToDate(at: number): boolean {
    return this.#word(at + 1) === "::" && this.#word(at + 2) === "date";
  }

  #hasType(at: number): boolean {
    const before = this.#word(at - 1), after = this.#word(at + 1);
    if (after === "::") return this.#word(at + 2) !== "timestamptz";
    if (after === "as" && this.#word(at - 2) === "cast") return true;
    if (this.#assigned.has(at)) return true;
    if (this.#inserted.has(at)) {
      if (/^(?:select|,)$/.test(before) && !OPERATOR.test(after)) return true;
    }
    const opening = this.#opening[at] ?? -1;
    const isBranch = /^(?:then|else)$/.test(before) && /^(?:when|else|end)$/.test(after);
    if (isBranch) return this.#hasTyped(opening, /^(?:then|else)$/, /^(?:when|else|end)$/);
    if (this.#isItem(at, at) && COMMON_TYPE.test(this.#word(opening - 1))) {
      return this.#hasTyped(opening, /^[(,]$/, /^[,)]$/);
    }
    return this.#isOperand(at, at);
  }

  /** Whether the words from `first` to `last` are compared with something that has a type, alone or in a list. */
  #isOperand(first: number, last: number): boolean {
    const before = this.#word(first - 1), after = this.#word(last + 1);
    if (this.#upperBounds.has(first - 1)) return !OPERATOR.test(after);
    const follows = COMPARISON.test(before) ||
      before === "from" && this.#word(first - 2) === "distinct";
    if (follows) return !OPERATOR.test(after) && !this.#isUntyped(first - 2, -1);
    if (after === "not") return !OPERATOR.test(before) && this.#word(last + 2) === "between";
    if (COMPARISON.test(after)) return !OPERATOR.test(before) && !this.#isUntyped(last + 2, 1);
    if (!this.#isItem(first, last)) return false;
    const opening = this.#opening[first] ?? -1, closing = this.#closing.get(opening) ?? opening;
    const owner = this.#word(opening - 1);
    if (owner === "in" || owner === "daterange") return true;
    if (this.#word(closing + 1) === "::") return owner === "array" || BEFORE_GROUP.test(owner);
    return BEFORE_GROUP.test(owner) && this.#isOperand(opening - Number(owner === "row"), closing);
  }

  #isItem(first: number, last: number): boolean {
    return /^[([,]$/.test(this.#word(first - 1)) && /^[,)\]]$/.test(this.#word(last + 1)) &&
      this.#opening[first] !== -1;
  }

  /** Whether the operand that reaches from `at` in this direction is one word without a type. */
  #isUntyped(at: number, direction: 1 | -1): boolean {
    const next = this.#word(at + direction);
    return WITHOUT_TYPE.test(this.#word(at)) && !OPERATOR.test(next) && next !== "date";
  }

  /** Whether an item between `begins` and `ends`, directly within the opening word, has a type of its own. */
  #hasTyped(opening: number, begins: RegExp, ends: RegExp): boolean {
    let found = this.#hasTypedItem.get(opening);
    if (found !== undefined) return found;
    found = false;
    for (let at = opening; !found && at < (this.#closing.get(opening) ?? 0); at++) {
      if ((at !== opening && this.#opening[at] !== opening) || !begins.test(this.#word(at))) {
        continue;
      }
      found = !WITHOUT_TYPE.test(this.#word(at + 1)) || !ends.test(this.#word(at + 2));
    }
    this.#hasTypedItem.set(opening, found);
    return found;
  }

  #findInserted(): void {
    const clauses = new Map<number, "insert" | "select">();
    for (const [at, word] of this.#words.entries()) {
      const level = this.#opening[at] ?? -1, clause = clauses.get(level);
      if (word === "insert") clauses.set(level, "insert");
      else if (word === "select" && clause === "insert") clauses.set(level, "select");
      else if (word === "values" || ENDS_SELECT_LIST.test(word)) clauses.delete(level);
      else if (clause === "select") this.#inserted.add(at);
    }
  }

  #findCastValues(tokens: readonly Token[]): void {
    const names = new Set(
      tokens.filter((_, at) => this.#castsToDate(this.#word(at + 1) === ")" ? at + 1 : at)).map((
        { text },
      ) => text),
    );
    for (const [opening, closing] of this.#closing) {
      if (this.#word(opening + 1) !== "values") continue;
      const list = closing + (this.#word(closing + 1) === "as" ? 3 : 2);
      const columns = this.#word(list) === "("
        ? this.#itemsIn(list).map((at) => tokens[at]?.text ?? "")
        : [];
      for (const row of [opening + 2, ...this.#itemsIn(opening).slice(1)]) {
        for (const [column, at] of this.#itemsIn(row).entries()) {
          if (names.has(columns[column] ?? "") && this.#isItem(at, at)) this.#castValues.add(at);
        }
      }
    }
  }

  /** The position of the first word of each item in the parentheses. */
  #itemsIn(opening: number): number[] {
    const items = [opening + 1];
    for (
      let at = opening + 1;
      at < (this.#closing.get(opening) ?? 0);
      at = (this.#closing.get(at) ?? at) + 1
    ) {
      if (this.#word(at) === ",") items.push(at + 1);
    }
    return items;
  }

  #word(at: number): string {
    return this.#words[at] ?? "";
  }
}
