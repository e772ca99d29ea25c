/**
 * Detects from SQL text whether it changes settings, rolls them back, or changes the schema. Changes inside called
 * functions are not detected.
 *
 * @module
 */

import { type Token, tokenize } from "./tokens.ts";

/** An argument of `set_config`: a literal, the index of a parameter, or `undefined` for an expression. */
export type Argument = string | number | undefined;

/** One effect of a statement on its session. */
export type SessionChange =
  /** `value` lists the tokens and parameters of the new value, for comparison only. `null` resets the setting. */
  | {
    readonly kind: "set";
    readonly name: Argument;
    readonly value: readonly Argument[] | null;
    readonly isLocal: Argument;
  }
  | { readonly kind: "savepoint" | "rollback to" | "end" | "ddl" };

/** The settings that affect parsing, and that RESET ALL resets. */
const RESETTABLE: readonly string[] = [
  "search_path",
  "intervalstyle",
  "lc_monetary",
  "array_nulls",
  "transform_null_equals",
  "standard_conforming_strings",
];
/** All settings that affect parsing. `temp` stands for temporary tables, which come first in the search path. */
export const PARSE_SETTINGS: readonly string[] = [
  ...RESETTABLE,
  "session_authorization",
  "role",
  "temp",
];

/**
 * Stands for all settings that may affect a plan. The server keeps a prepared statement's plan when they change, with
 * its choice of indexes, and with the value of an `immutable` function that reads a tenant's setting.
 */
export const PLAN_SETTINGS = "*";
/** The settings, and forms of SET, that are known to leave plans alone. */
const NOT_OF_PLANS =
  /^(?:\w+_timeout|(?:default_)?transaction\w*|characteristics|constraints|application_name|timezone|datestyle|client_\w+|extra_float_digits|bytea_output|synchronous_commit|plan_cache_mode)$/;

/** The name under which a change of the setting is tracked; `undefined` if it affects no prepared statement. */
export function trackedAs(name: string): string | undefined {
  if (PARSE_SETTINGS.includes(name)) return name;
  return NOT_OF_PLANS.test(name) ? undefined : PLAN_SETTINGS;
}

/** A quick filter, so that most statements need not be tokenized. */
const MAY_CHANGE =
  /(?:^|[;\n\r/])[ \t\f\v]*(?:set|reset|discard|savepoint|rollback|abort|commit|end|prepare|create|alter|drop|do)\b|set_config|pg_settings/i;

const NONE: readonly SessionChange[] = [];
const UNKNOWN: SessionChange = setToUnknown(undefined);

/** The changes of a text, in their order. */
export function changesOf(text: string): readonly SessionChange[] {
  if (!MAY_CHANGE.test(text)) return NONE;
  const statements: Token[][] = [[]];
  // The END of a function's body ends no transaction.
  const hasBody = /\bbegin\s+atomic\b/i.test(text);
  for (const token of tokenize(text)) {
    if (hasBody && wordOf(token) === "end") continue;
    if (wordOf(token) === ";") statements.push([]);
    else statements.at(-1)?.push(token);
  }
  return statements.flatMap(ofStatement);
}

/** Keeps only the changes that affect how later statements are parsed or planned. */
export function changesToParsing(
  all: readonly SessionChange[],
  text: string,
): readonly SessionChange[] {
  if (all.length === 0) return all;
  const changes = all.filter((change) =>
    change.kind !== "set" || typeof change.name !== "string" || trackedAs(change.name) !== undefined
  );
  // A plain COMMIT or ROLLBACK needs no tracking, because ReadyForQuery shows that the transaction has ended. That does
  // not hold if the same text begins another transaction.
  const isOnlyEnd = changes.every(({ kind }) => kind === "end") &&
    !/\b(?:chain|begin|start)\b/i.test(text);
  return isOnlyEnd ? [] : changes;
}

function ofStatement(tokens: readonly Token[]): readonly SessionChange[] {
  const words = tokens.map(wordOf).join(" ");
  switch (wordOf(tokens[0])) {
    case "set":
    case "reset":
      return ofSet(tokens);
    case "discard":
      if (words === "discard all") return [...PARSE_SETTINGS, PLAN_SETTINGS].map(reset);
      return words.startsWith("discard temp") ? [reset("temp")] : [];
    case "savepoint":
      return [{ kind: "savepoint" }];
    case "rollback":
      return [{ kind: / to /.test(words) ? "rollback to" : "end" }];
    case "abort":
    case "commit":
    case "end":
      return [{ kind: "end" }];
    case "prepare":
      return words.startsWith("prepare transaction") ? [{ kind: "end" }] : [];
    case "create":
    case "alter":
    case "drop":
      return ofDdl(words);
    case "do":
      return ofBlock(tokens.map(({ text }) => text).join(" "));
    default:
      return /^update (?:pg_catalog \. )?pg_settings\b/.test(words) ? [UNKNOWN] : ofCalls(tokens);
  }
}

/** The changes of a SET or RESET, including the forms SCHEMA, TIME ZONE and SESSION AUTHORIZATION. */
function ofSet([verb, ...tokens]: readonly Token[]): readonly SessionChange[] {
  const isLocal = wordOf(tokens[0]) === "local";
  const isUser = (at: number): boolean => wordOf(tokens[at + 1]) === "authorization";
  const from = isLocal || (wordOf(tokens[0]) === "session" && !isUser(0)) ? 1 : 0;
  const word = isUser(from) ? "session_authorization" : tokens[from]?.text.toLowerCase();
  const rest = tokens.slice(from + (isUser(from) ? 2 : 1));
  if (word === undefined) return [];
  // `set role.name = …` sets a variable of the application.
  const name = wordOf(rest[0]) === "."
    ? `${word}.`
    : word === "schema"
    ? "search_path"
    : word === "time"
    ? "timezone"
    : word;
  if (verb?.text === "reset") {
    return (name === "all" ? [...RESETTABLE, "datestyle", PLAN_SETTINGS] : [name]).map(reset);
  }
  const words = rest.map(wordOf).join(" ");
  const value = /^(?:to |= )?default$/.test(words)
    ? null
    : words === "from current"
    ? [undefined]
    : [verb?.text, ...rest.map(spelling)];
  return [{ kind: "set", name, value, isLocal: String(isLocal) }];
}

function setToUnknown(name: string | undefined): SessionChange {
  return { kind: "set", name, value: [undefined], isLocal: "false" };
}

function reset(name: string): SessionChange {
  return { kind: "set", name, value: null, isLocal: "false" };
}

function ofDdl(words: string): readonly SessionChange[] {
  // Index DDL is ignored: it changes no parameter or column type, and the server replans statements automatically.
  if (/^\w+ (?:unique )?index\b/.test(words)) return [];
  if (!/^create (?:or replace )?(?:local |global )?temp(?:orary)? /.test(words)) {
    return [{ kind: "ddl" }];
  }
  const isLocal = String(words.includes(" on commit drop"));
  return [{ kind: "set", name: "temp", value: [undefined], isLocal }];
}

/** The body of a DO block is not parsed, only searched for keywords. */
function ofBlock(code: string): readonly SessionChange[] {
  const maySet = /search_path|set_config|set\s+(?:\w+\s+){0,2}(?:role|schema|authorization|all)\b/i;
  return [
    ...(maySet.test(code) ? [UNKNOWN] : []),
    ...(/(?:[;']|\b(?:begin|then|else|loop))\s*set\s/i.test(code)
      ? [setToUnknown(PLAN_SETTINGS)]
      : []),
    ...(/datestyle/i.test(code) ? [setToUnknown("datestyle")] : []),
    ...(/\b(?:create|alter|drop)\b/i.test(code) ? [{ kind: "ddl" } as const] : []),
  ];
}

/** Keywords that may make a `set_config` call in the same statement run zero times, or several times. */
const CONDITIONAL = /^(?:from|where|having|case|coalesce|and|or|limit|offset|fetch|with)$/;

/** The changes that a statement makes by calling `set_config`. */
function ofCalls(tokens: readonly Token[]): readonly SessionChange[] {
  const isCertain = wordOf(tokens[0]) === "select" &&
    !tokens.some((token) => CONDITIONAL.test(wordOf(token)));
  return tokens.flatMap(({ text }, at): SessionChange[] => {
    if (text !== "set_config" || wordOf(tokens[at + 1]) !== "(") return [];
    const [first = [], value = [], third = []] = argumentsAt(tokens, at + 2);
    const name = toArgument(first);
    return [{
      kind: "set",
      name: typeof name === "string" ? name.toLowerCase() : name,
      value: isCertain ? value.map(toPart) : [undefined],
      isLocal: toArgument(third),
    }];
  });
}

function argumentsAt(tokens: readonly Token[], from: number): readonly (readonly Token[])[] {
  const all: Token[][] = [[]];
  for (let at = from, depth = 0; at < tokens.length; at++) {
    const word = wordOf(tokens[at]);
    if (word === "(" || word === "[") depth++;
    else if ((word === ")" || word === "]") && --depth < 0) break;
    if (word === "," && depth === 0) all.push([]);
    else all.at(-1)?.push(tokens[at] as Token); // `at` is in bounds
  }
  return all;
}

function toArgument([first, ...rest]: readonly Token[]): Argument {
  if (rest.length > 0 && !/^: : (?:text|varchar|bool|boolean)$/.test(rest.map(wordOf).join(" "))) {
    return undefined;
  }
  if (first?.kind === "string") return first.text;
  const word = wordOf(first);
  if (/^\$\d+$/.test(word)) return Number(word.slice(1)) - 1;
  return word === "true" || word === "false" ? word : undefined;
}

/** The tokens allowed in an expression whose value depends only on its literals and parameters. */
const OF_A_CONSTANT = /^(?:[|(),:]|text|varchar|concat|format|quote_ident)$/;

function toPart(token: Token): Argument {
  const isConstant = token.kind === "string" || OF_A_CONSTANT.test(wordOf(token));
  return isConstant ? spelling(token) : toArgument([token]);
}

function spelling({ kind, text }: Token): string {
  return `${kind} ${text}`;
}

/** The text of a keyword, parameter or punctuation token; `?` for a quoted token. */
function wordOf(token: Token | undefined): string {
  return token?.kind === "plain" ? token.text : "?";
}
