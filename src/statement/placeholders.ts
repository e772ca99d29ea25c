/**
 * Placeholders: `?` for both dialects, `$1` for PostgreSQL.
 *
 * {@link analyse} depends on the text alone, so that its result can be cached. {@link bind} checks a call's
 * parameters against it.
 *
 * @module
 */

import { ParameterError } from "../errors.ts";
import type { Dialect } from "../model/statement.ts";
import { foreignSqlOf } from "../model/values/parameter-rule.ts";
import { isWordPart } from "./chars.ts";
import { type Edit, findQuestionMarks } from "./question-marks.ts";
import { scan, type Scanned, withElements } from "./lists.ts";
import { isWord, type Span, type Token } from "./span.ts";
import { splitStatements } from "./statements.ts";

/** A text's placeholders. */
export interface PlaceholderPlan {
  /** The text with placeholders in the dialect's own form: `$1`, … or `?`. */
  readonly text: string;
  /**
   * The number of parameters that the text needs. `undefined`: the text ends inside a string or comment, and
   * was not changed. The database reports that error better.
   */
  readonly expected: number | undefined;
  /** The form of placeholders in the original text. */
  readonly style: "none" | "dollar" | "question";
}

/**
 * Finds a text's placeholders. For PostgreSQL each `?` becomes `$1`, `$2`, … Strings, comments, quoted names
 * and operators are not changed; `question-marks.ts` says which `?` is which. A text with `$n` is never
 * changed. A text with neither `?` nor `$` costs next to nothing.
 */
export function analyse(text: string, dialect: Dialect, scanned?: Scanned): PlaceholderPlan {
  const none: PlaceholderPlan = { text, expected: 0, style: "none" };
  if (!text.includes("?") && (dialect === "mysql" || !text.includes("$"))) return none;
  const { tokens, complete, skipped } = scanned ?? scan(text, dialect);
  if (!complete) return { ...none, expected: undefined };
  if (dialect === "mysql") {
    const marks = tokens.filter((token) => token.kind === "operator" && token.text === "?");
    const expected = marks.length + skipped.marks.length;
    return expected === 0 ? none : { text, expected, style: "question" };
  }
  if (skipped.highest > 0 || tokens.some((token) => token.kind === "param")) {
    const expected = findHighest(text, tokens, skipped.highest);
    return expected === 0 ? none : { text, expected, style: "dollar" };
  }
  const edits = findQuestionMarks(tokens);
  return edits.length + skipped.marks.length === 0 ? none : rewrite(text, edits, skipped.marks);
}

/**
 * The highest number of a `$n`; 0: there is none. In PREPARE and in the body of a routine they belong to the
 * new object, and are no parameters of this text.
 */
function findHighest(text: string, tokens: readonly Token[], amongSkipped: number): number {
  const spans = splitStatements(tokens, "postgres");
  const makes = ({ from }: Span): boolean =>
    isWord(tokens[from], "prepare") || makesRoutine(tokens, from);
  if (amongSkipped > 0 && spans.some(makes)) {
    // Only a full list of tokens says to which statement the skipped elements belong.
    return findHighest(text, withElements(tokens, text), 0);
  }
  let highest = amongSkipped;
  for (const span of spans) {
    if (makes(span)) continue;
    for (let at = span.from; at < span.to; at++) {
      const token = tokens[at];
      if (token?.kind === "param") highest = Math.max(highest, Number(token.text.slice(1)));
    }
  }
  return highest;
}

function makesRoutine(tokens: readonly Token[], from: number): boolean {
  if (!isWord(tokens[from], "create")) return false;
  const at = isWord(tokens[from + 1], "or") ? from + 3 : from + 1;
  return isWord(tokens[at], "function") || isWord(tokens[at], "procedure");
}

/**
 * Writes the new placeholders into the text. Both lists are in the order of the text. A `?` between two commas
 * of a list is always a placeholder.
 */
function rewrite(text: string, edits: readonly Edit[], marks: readonly number[]): PlaceholderPlan {
  let written = "";
  let from = 0;
  let count = 0;
  /** Whether the last part ends like a word. Reading that from `written` would copy all of it each time. */
  let isAfterWord = false;
  for (let at = 0, marked = 0; at < edits.length || marked < marks.length;) {
    const edit = edits[at];
    const mark = marks[marked] ?? Infinity;
    const isMark = !edit || mark < edit.start;
    const start = isMark ? mark : edit.start;
    const end = isMark ? mark + 1 : edit.end;
    if (isMark) marked++;
    else at++;
    if (start > from) {
      written += text.slice(from, start);
      isAfterWord = isWordPart(text.charCodeAt(start - 1));
    }
    from = end;
    if (end - start === "??".length) {
      written += "?";
      isAfterWord = false;
      continue;
    }
    // `limit?` and `?and` need a space added: `limit$1` would be a name.
    const isBeforeWord = end < text.length && isWordPart(text.charCodeAt(end));
    count++;
    written += `${isAfterWord ? " " : ""}$${count}${isBeforeWord ? " " : ""}`;
    isAfterWord = !isBeforeWord;
  }
  return {
    text: written + text.slice(from),
    expected: count,
    style: count > 0 ? "question" : "none",
  };
}

/**
 * Checks the parameters and returns them. Throws a `ParameterError` if their number is not what the text needs,
 * or if one is `undefined` or another library's SQL. No message contains a parameter's value.
 */
export function bind(plan: PlaceholderPlan, params: readonly unknown[]): readonly unknown[] {
  const given = params.length;
  const expected = plan.expected ?? given;
  if (given !== expected) {
    throw new ParameterError(describe(plan, expected, given), expected, given);
  }
  for (let at = 0; at < given; at++) {
    const value = params[at];
    const flaw = value === undefined ? "undefined: pass null for SQL's NULL" : foreignSqlOf(value);
    if (flaw !== undefined) {
      const message = `Parameter ${at + 1} of ${given} is ${flaw}`;
      // As of a key that a request's body lacks.
      throw new ParameterError(message, expected, given, { invalidInput: value === undefined });
    }
  }
  return params;
}

function describe(plan: PlaceholderPlan, expected: number, given: number): string {
  const wants = expected === 0
    ? "The statement has no placeholder"
    : expected === 1
    ? "The statement has 1 placeholder"
    : `The statement has ${expected} placeholders`;
  const got = given === 1 ? "1 parameter was given" : `${given} parameters were given`;
  return `${wants}, but ${got}: ${advise(plan, expected, given)}`;
}

function advise(plan: PlaceholderPlan, expected: number, given: number): string {
  if (plan.style === "dollar") return `pass one parameter for each of $1 to $${expected}`;
  if (expected === 0) return "write ? or $1 where each one belongs, or pass none";
  const operator = given < expected
    ? "; write ?? for the operator ?, or number them $1, $2, …"
    : "";
  return `pass one parameter for each ?${operator}`;
}
