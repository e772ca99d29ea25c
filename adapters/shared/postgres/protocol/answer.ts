/**
 * Builds an `Answer` from the rows and the command tag of a response.
 *
 * @module
 */

import type { Answer, Field, Row, ServerWarning } from "../../../../src/model/result.ts";

/** The response to one statement, or to the last statement of a script. */
export interface Reply {
  readonly rows: Row[];
  readonly fields: readonly Field[];
  /** The command tag: `SELECT 3`, `INSERT 0 1`, `CREATE TABLE`; empty for an empty text. */
  readonly tag: string;
  readonly warning: ServerWarning | undefined;
}

/** The commands whose tag counts changed rows, even if they also return rows. */
const CHANGING: ReadonlySet<string> = new Set(["INSERT", "UPDATE", "DELETE", "MERGE", "COPY"]);

/** A parsed command tag. */
interface Completion {
  readonly command: string;
  readonly count: number;
  readonly isChanging: boolean;
}

/** The maximum number of cached tags. A full cache is cleared. */
const MAX_COMPLETIONS = 256;
const completions = new Map<string, Completion>();

export function answerOf({ rows, fields, tag, warning }: Reply): Answer {
  const { command, count, isChanging } = completions.get(tag) ?? readCompletion(tag);
  // Without returned rows, `SELECT 3` counts stored rows (CREATE TABLE AS, SELECT INTO), and `MOVE 3` skipped rows.
  const rowsAffected = isChanging || rows.length === 0 ? count : 0;
  const id = isChanging && rows.length > 0 && command === "INSERT" ? lastId(rows) : undefined;
  const answer: { -readonly [K in keyof Answer]: Answer[K] } = { rows, fields, rowsAffected };
  if (id !== undefined) answer.lastInsertId = id;
  if (command !== "") answer.command = command;
  if (warning) answer.warning = warning;
  return answer;
}

function readCompletion(tag: string): Completion {
  // `CREATE TABLE AS` has no number, `INSERT 0 1` has two.
  const [command = "", ...numbers] = tag.split(/ (?=\d)/);
  const completion = {
    command,
    count: Number(numbers.at(-1) ?? 0),
    isChanging: CHANGING.has(command),
  };
  if (completions.size === MAX_COMPLETIONS) completions.clear();
  completions.set(tag, completion);
  return completion;
}

/** The `id` of the last row of a `RETURNING id`, as the counterpart of MySQL's insert id. */
function lastId(rows: readonly Row[]): string | number | bigint | undefined {
  const id = rows[rows.length - 1]?.["id"];
  return typeof id === "string" || typeof id === "number" || typeof id === "bigint"
    ? id
    : undefined;
}
