/**
 * The clauses by which a statement leaves session state, such as TEMPORARY and WITH HOLD. A table, a column or a
 * schema may be called `temp` too.
 *
 * @module
 */

import { afterParenthesis, isMark, isName, isWord, type Span, wordAt, wordsOf } from "../span.ts";

/** What may follow the name of the new table in SELECT INTO. */
const AFTER_TARGET =
  /^(?:from|where|group|having|window|order|limit|offset|fetch|for|union|intersect|except)$/;

/** Whether the keyword `[LOCAL | GLOBAL] TEMP[ORARY]` stands at this position, and not a name. */
export function hasTemporaryKeyword(span: Span, at: number): boolean {
  const place = /^(?:local|global)$/.test(wordAt(span, at)) ? at + 1 : at;
  return /^temp(?:orary)?$/.test(wordAt(span, place)) && place + 1 < span.to &&
    isName(span.tokens[place + 1]) && !AFTER_TARGET.test(wordAt(span, place + 1));
}

/** Whether the session's own schema is named here: `pg_temp.t`, `pg_temp_3.t`, `schema pg_temp`. */
export function isTemporarySchema({ tokens }: Span, at: number): boolean {
  const token = tokens[at];
  if (!isMark(tokens[at + 1], ".") && !isWord(tokens[at - 1], "schema")) return false;
  // An encoded name may be any.
  return token?.kind === "encoded" || isName(token) && /^pg_temp(?:_\d+)?$/.test(token?.text ?? "");
}

/** Whether the INTO at this position makes a temporary table. */
export function selectsIntoTemporary(span: Span, into: number): boolean {
  if (/^(?:insert|merge)$/.test(wordAt(span, into - 1))) return false;
  const name = wordAt(span, into + 1) === "table" ? into + 2 : into + 1;
  return hasTemporaryKeyword(span, into + 1) || isTemporarySchema(span, name);
}

/** Whether a CREATE makes a temporary object: `create or replace temp view v`, `create table pg_temp.t`. */
export function createsTemporary(span: Span): boolean {
  const first = span.from + (wordAt(span, span.from + 1) === "or" ? 3 : 1);
  if (hasTemporaryKeyword(span, first)) return true;
  for (let at = first; at < span.to; at++) {
    if (isMark(span.tokens[at + 1], ".")) return isTemporarySchema(span, at);
    if (isMark(span.tokens[at], "(") || /^(?:as|on)$/.test(wordAt(span, at))) return false;
  }
  return false;
}

/** Whether a CREATE may make one. A view is temporary also if it reads a temporary table. */
export function mayCreateTemporary(span: Span): boolean {
  for (let at = span.from; at < span.to; at++) if (isTemporarySchema(span, at)) return true;
  return createsTemporary(span);
}

/** Whether a temporary table ends with its transaction: `create temp table … on commit drop`. */
export function endsWithTransaction(span: Span): boolean {
  for (let at = span.from; at < span.to; at++) {
    if (wordAt(span, at) === "commit" && wordAt(span, at + 1) === "drop") return true;
  }
  return false;
}

/** Whether the cursor is declared WITH HOLD. Its query, after FOR, may use that word as a name. */
export function isHeld(span: Span): boolean {
  for (let at = span.from; at < span.to && wordAt(span, at) !== "for"; at++) {
    if (wordAt(span, at) === "with" && wordAt(span, at + 1) === "hold") return true;
  }
  return false;
}

/** The query that a CREATE TABLE … AS or a DECLARE runs. A view runs none. */
export function queryIn(span: Span): Span {
  for (let at = span.from; at < span.to && wordAt(span, at) !== "view"; at++) {
    if (isMark(span.tokens[at], "(")) at = afterParenthesis(span, at) - 1;
    else if (/^(?:as|for)$/.test(wordAt(span, at))) return { ...span, from: at + 1 };
    else if (wordAt(span, at) === "select") return { ...span, from: at };
  }
  return { ...span, from: span.to };
}

/** What comes between CREATE and the name of a relation that is filled at once. */
const FILLED = /^(?:(?:or|replace|local|global|temp|temporary|unlogged) )*(?:table|materialized) /;

/** The query or the expressions that a utility statement has the session evaluate; empty: it only stores them. */
export function evaluatedIn(span: Span): Span {
  const { tokens, from, to } = span;
  const words = (start: number, end: number) => wordsOf(tokens.slice(start, end)).join(" ");
  const none = { ...span, from: to };
  switch (wordAt(span, from)) {
    case "call":
      return { ...span, from: from + 1 };
    case "execute":
      return { ...span, from: from + 2 };
    case "declare":
    case "prepare":
      return queryIn(span);
    case "create": {
      if (!FILLED.test(words(from + 1, from + 6)) || words(to - 3, to) === "with no data") {
        return none;
      }
      const query = queryIn({ ...span, from: from + 3 });
      // `partition of t for values …`
      if (wordAt(span, query.from - 1) === "for") return none;
      return wordAt(span, query.from) === "execute" ? evaluatedIn(query) : query;
    }
    case "alter":
      // The default of a new column, a new check and the USING of a new type apply to the present rows.
      return wordAt(span, from + 1) === "table" && /\b(?:add|using)\b/.test(words(from, to))
        ? span
        : none;
    default:
      return none;
  }
}

/**
 * Whether the statement writes settings: `update pg_settings set setting = …` is a SET, because the view has a
 * rule for it.
 */
export function writesSettings({ tokens, from, to }: Span): boolean {
  const own = tokens.slice(from, to);
  return own.some((token) => token.text === "pg_settings") &&
    own.some((token) => isWord(token, "update"));
}
