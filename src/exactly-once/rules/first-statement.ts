/**
 * The first statement of a transaction's function, by which two functions with one key are told apart. Its parameters
 * are left out, because a repeat may draw a new UUID or time. So are comments, white space and the length of a list of
 * parameters. Literals count: `set status = 'paid'` is other work than `set status = 'shipped'`. So do the parameters of
 * `set_config`, which may name a tenant, as a session's settings may.
 *
 * Stored digests depend on what this computes.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import type { BoundText } from "../../model/transaction.ts";
import { tokenize } from "../../statement/lexer.ts";
import { isMark, isWord, type Token } from "../../statement/span.ts";
import { digestV1 } from "./fingerprint-v1.ts";
import { configCallsIn, nameOfSet, onlySetsLabel, valueOf } from "./labels.ts";
import { digestOfRequest } from "./request-digest.ts";

/** What a run of a function has asked for so far. */
export interface Opening {
  /** The statements that count, each in its normal form. */
  readonly forms: readonly string[];
  /** Whether the last of them is the first statement. Those before it only set the transaction up. */
  readonly isComplete: boolean;
}

export const NO_STATEMENT: Opening = { forms: [], isComplete: false };

/** The opening after one more statement. Many functions begin with the same set-up, so that cannot tell them apart. */
export function withStatement(
  opening: Opening,
  { text, params }: BoundText,
  dialect: Dialect,
): Opening {
  const { tokens: all, complete } = tokenize(text, dialect);
  const tokens = all.slice(0, all.findLastIndex((token) => !isMark(token, ";")) + 1);
  const isOne = complete && !tokens.some((token) => isMark(token, ";"));
  if (isOne && (isOfRun(tokens) || onlySetsLabel(text, tokens, params))) return opening;
  const form = complete ? formWithSettings(text, tokens, params) : text;
  return { forms: [...opening.forms, form], isComplete: !(isOne && setsUp(tokens)) };
}

/** Half of a digest will do: only functions that share a key are compared. */
export function digestOfOpening({ forms }: Opening): string {
  return digestV1(JSON.stringify(forms)).slice(0, 16);
}

/** These take no parameters, so a snapshot or a generated name stands in their text. */
function isOfRun(tokens: readonly Token[]): boolean {
  return isWord(tokens[0], "savepoint") || nameOfSet(tokens) === "transaction";
}

/** The normal form without the arguments that set a label, and with the parameters of other settings. */
function formWithSettings(
  text: string,
  tokens: readonly Token[],
  params: readonly unknown[],
): string {
  const calls = configCallsIn(text, tokens, params);
  const argumentsOf = (isLabel: boolean): Token[] =>
    calls.filter((call) => call.isLabel === isLabel).flatMap(({ from, to }) =>
      tokens.slice(from, to)
    );
  const ofLabels = new Set(argumentsOf(true));
  const form = normalForm(text, tokens.filter((token) => !ofLabels.has(token)));
  const values = argumentsOf(false).filter(({ kind }) => kind === "param")
    .map((token) => valueOf(text, token, params));
  return values.length === 0 ? form : `${form} ${digestOfRequest(values)}`;
}

const SET_UP_FUNCTIONS: readonly string[] = ["set_config", "pg_advisory_xact_lock"];

function setsUp(tokens: readonly Token[]): boolean {
  if (isWord(tokens[0], "set")) return true;
  const at = isWord(tokens[1], "pg_catalog") ? 3 : 1;
  return isWord(tokens[0], "select") && isMark(tokens[at + 1], "(") &&
    SET_UP_FUNCTIONS.some((name) => isWord(tokens[at], name));
}

/** The whole text, or a part in parentheses or brackets. */
interface Group {
  /** The words of each item between commas. An inner group is one word. */
  readonly items: string[][];
  readonly opener: string;
  /** It follows `in` or `array`. */
  readonly isList: boolean;
  /** The rows since its last `values`, while only rows and commas have followed that. */
  rows: Set<string> | undefined;
}

/** Equal items of a list, and equal rows of `values`, are written once. */
function normalForm(text: string, tokens: readonly Token[]): string {
  const outer: Group[] = [];
  let group: Group = { items: [[]], opener: "", isList: false, rows: undefined };
  for (const [at, token] of tokens.entries()) {
    const around = outer.at(-1);
    if (isMark(token, "(") || isMark(token, "[")) {
      const isList = isWord(tokens[at - 1], "in") || isWord(tokens[at - 1], "array");
      outer.push(group);
      group = { items: [[]], opener: token.text, isList, rows: undefined };
    } else if (around && (isMark(token, ")") || isMark(token, "]"))) {
      addGroup(around, `${written(group)}${token.text}`);
      outer.pop();
      group = around;
    } else if (isMark(token, ",")) {
      group.items.push([]);
    } else {
      // Query builders write `default` for a value that one row lacks.
      const isValue = token.kind === "param" || (around?.rows && isWord(token, "default"));
      const word = token.kind === "word" ? token.text : text.slice(token.start, token.end);
      group.items.at(-1)?.push(isValue ? "?" : word);
      group.rows = isWord(token, "values") ? new Set() : undefined;
    }
  }
  return [...outer, group].map(written).join(" ");
}

function addGroup({ items, rows }: Group, inner: string): void {
  if (!rows?.has(inner)) items.at(-1)?.push(inner);
  // The comma before a repeated row goes with it.
  else if (items.at(-1)?.length === 0) items.pop();
  rows?.add(inner);
}

function written({ items, opener, isList }: Group): string {
  const texts = items.map((words) => words.join(" "));
  return opener + (isList ? [...new Set(texts)] : texts).join(",");
}
