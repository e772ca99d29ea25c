/**
 * The statements that behave differently in a transaction block, and the settings that they can do without.
 *
 * @module
 */

import { isBlockWhole, isConcurrentDdl } from "../../../src/statement/partial-commits.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { tokenize } from "../../../src/statement/lexer.ts";

/** The first two words of the statements that PostgreSQL refuses in a block, and of those that need one. */
const PREVENTED =
  /^(?:vacuum|cluster|reindex|repack)\b|^(?:create|alter|drop) (?:database|tablespace|subscription|system)$|^(?:commit|rollback) prepared$/;
const REQUIRED = /^(?:lock|declare|set local|set constraints)\b/;
/** Spares other texts the lexer. */
const KEYWORD =
  /\b(?:vacuum|cluster|reindex|repack|database|tablespace|subscription|system|prepared|lock|declare|set)\b/i;
const WITHOUT_EFFECT =
  /^(?:client_min_messages|application_name|idle_in_transaction_session_timeout|jit\w*)$/;
const FORMATS = /^(?:timezone|datestyle|intervalstyle|extra_float_digits|bytea_output)$/;

export function differsInBlock({ text, classification: { statements, queryType } }: Plan): boolean {
  if (statements !== 1) return false;
  if (queryType === "procedure") return !isBlockWhole(text);
  if (/^(?:select|insert|update|delete)$/.test(queryType)) return false;
  if (isConcurrentDdl(text)) return true;
  if (!KEYWORD.test(text)) return false;
  const words = tokenize(text, "postgres").tokens.slice(0, 2).map((one) => one.text).join(" ");
  return PREVENTED.test(words) || REQUIRED.test(words);
}

/** Whether a setting can change what such a statement does. Index expressions are immutable, but for their literals. */
export function affects(name: string, { text, classification }: Plan): boolean {
  if (FORMATS.test(name)) return classification.queryType === "procedure" || /['$]/.test(text);
  return !WITHOUT_EFFECT.test(name);
}
