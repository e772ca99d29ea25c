/**
 * Idempotency keys in SQL: one statement that does the write and inserts its token. Both are committed, or
 * neither is.
 *
 * @module
 */

import type { PlaceholderPlan } from "./placeholders.ts";
import { isMark, isWord, type Token } from "./span.ts";
import { splitStatements } from "./statements.ts";
import { scan } from "./lists.ts";
import { isWriteVerb } from "./keywords.ts";

/** The text of a statement that also inserts its token. */
export interface Marked {
  /** The text has two more parameters than the statement: the token, and the statement's fingerprint. */
  readonly text: string;
  /** With a third parameter: white space that is stored after the number of rows. */
  readonly withSuffix: string;
  /** For a batch: the statement with its own parameters, which appends its number of affected rows to `COUNTS`. */
  readonly counting: string;
  /** How far the statement's own text was shifted. Positions that the database reports are off by this number. */
  readonly shift: number;
}

/**
 * Wraps a PostgreSQL statement so that the row of its token is inserted with it. The row holds the number of
 * affected rows, which is also the answer. `undefined`: the statement has no such form, because it returns rows
 * of its own, begins with a WITH, or is no INSERT, UPDATE, DELETE or MERGE.
 *
 * The statement runs first and the token is inserted after it, because the token's row holds the statement's
 * result. So a second run may fail on the statement's own constraints before it reaches its token.
 *
 * @param table the table's name as it is written into the text, quoted if necessary
 */
export function markWith(plan: PlaceholderPlan, table: string): Marked | undefined {
  const { text, expected } = plan;
  if (expected === undefined || expected > MOST_PARAMS - OWN_PARAMS) return undefined;
  const { tokens, complete } = scan(text, "postgres");
  const [span, ...others] = splitStatements(tokens, "postgres");
  if (!complete || !span || others.length > 0) return undefined;
  const own = tokens.slice(span.from, span.to);
  const [first] = own;
  const last = own.at(-1);
  if (!first || !last || !isMarkable(own)) return undefined;
  const before = `with ${WORK} as (`;
  const work = `${before}${text.slice(first.start, last.end)}\nreturning 1)`;
  const insert = `${work} insert into ${table} (id, print, outcome) ` +
    `select $${expected + 1}::text, $${expected + 2}::text, count(*)::text`;
  // Not `text`, for which the application may have a serializer.
  const suffix = `$${expected + 3}::varchar`;
  return {
    text: `${insert} from ${WORK} returning outcome || ' rows' as outcome`,
    withSuffix: `${insert} || ${suffix} from ${WORK} ` +
      `returning rtrim(outcome, ${suffix}) || ' rows' as outcome`,
    counting: `${work} select from ${WORK} having set_config('${COUNTS}', ` +
      `concat(current_setting('${COUNTS}', true), ' ', count(*)), true) is null`,
    shift: before.length - first.start,
  };
}

/** A setting that lasts for one transaction: a space and a number for each `counting` statement. */
export const COUNTS = "holdfast.counts";

/** The answer of such a statement. With the word, a value that the application's `transform` changed does not pass for it. */
export const COUNTED: RegExp = /^(\d+)(?: rows)?$/;

const WORK = "holdfast_work";

/** The most parameters that postgres.js sends. The protocol allows two more. */
const MOST_PARAMS = 65_533;
const OWN_PARAMS = 3;

/**
 * Whether the statement can be wrapped. A surplus closing parenthesis would end the wrapper, and the text after
 * it would be a statement of its own.
 */
function isMarkable(tokens: readonly Token[]): boolean {
  if (tokens[0]?.kind !== "word" || !isWriteVerb(tokens[0].text)) return false;
  let depth = 0;
  for (const token of tokens) {
    if (isMark(token, "(")) depth++;
    else if (isMark(token, ")") && --depth < 0) return false;
    else if (depth === 0 && (isWord(token, "returning") || isMark(token, ";"))) return false;
  }
  return depth === 0;
}
