/**
 * Statement classification: what an SQL text may do when it runs.
 *
 * @module
 */

import type { Classification, Dialect } from "../model/statement.ts";
import { add, outranks } from "./finding.ts";
import { readList } from "./functions/function-rules.ts";
import { readStatement } from "./intent/intent.ts";
import { scan, scanEscaped, type Scanned } from "./lists.ts";
import { splitStatements } from "./statements.ts";
import type { Span } from "./span.ts";
import { notUnderstood, type StatementFinding } from "./intent/verbs.ts";

/** The options of `classify`. */
export interface ClassifyOptions {
  /** The SQL dialect of the text. @default {"postgres"} */
  readonly dialect?: Dialect;
  /**
   * Your own functions that write, with or without their schema, in any case: `place_order`, `audit.note`. A
   * statement that calls one is a write.
   */
  readonly writingFunctions?: readonly string[];
  /**
   * Your own functions that only read. They matter only for statements that read no table themselves: `select *
   * from search_places($1)` is a write unless `search_places` is listed.
   */
  readonly readingFunctions?: readonly string[];
}

const EMPTY: Classification = {
  intent: "read",
  queryType: "other",
  statements: 0,
  leavesState: false,
  because: "",
};

/**
 * Classifies an SQL text: what it may do when it runs. In doubt it counts as a write. Nothing is thrown: a text
 * that cannot be read (an open string or comment, an unknown statement) is `unknown`.
 *
 * - A text of several statements gets the gravest intent of them (ddl over write over session over read). One
 *   that mixes transaction control with other statements is `unknown`.
 * - `read`: SELECT, VALUES, TABLE, WITH … in which nothing writes or locks, SHOW, EXPLAIN, COPY … TO STDOUT.
 *   Calls of built-in functions that write, act on the server, or depend on one connection or one server
 *   (sequences, advisory locks, settings, large objects, dblink, …) are not reads.
 * - The effect of your own functions is unknown. A statement that also reads a table counts as a read, one that
 *   reads none (`select place_order($1)`) does not. List them in `writingFunctions` and `readingFunctions` to
 *   be exact.
 * - The time is linear in the text's length. The lexical rules are the servers' defaults. A text that may do
 *   more with `standard_conforming_strings` off is `unknown`.
 *
 * @example
 * ```ts
 * classify("with old as (delete from jobs returning id) select count(*) from old").intent; // "write"
 * classify("select * from accounts where id = $1 for update").because; // "locks the rows it reads"
 * classify("select note($1) from logs", { writingFunctions: ["audit.note"] }).intent; // "write"
 * ```
 */
export function classify(sql: string, options: ClassifyOptions = {}): Classification {
  return readText(sql, options.dialect ?? "postgres", options).classification;
}

/** A classified text. It holds the tokens, so no cache may keep it. */
export interface Reading {
  readonly classification: Classification;
  readonly scanned: Scanned;
  readonly spans: readonly Span[];
  /** For each span. */
  readonly findings: readonly StatementFinding[];
  /** For each span, as `Rules.calls`. */
  readonly calls: readonly (readonly string[])[];
  /** The text with `standard_conforming_strings` off, if it may do more then. */
  readonly escaped?: Reading;
}

/** Cuts a text into tokens and statements, and classifies them. */
export function readText(text: string, dialect: Dialect, options: ClassifyOptions): Reading {
  const standard = readTokens(scan(text, dialect), dialect, options);
  const other = dialect === "postgres" ? scanEscaped(text, standard.scanned) : undefined;
  if (!other) return standard;
  const escaped = readTokens(other, dialect, options);
  const { intent, statements } = standard.classification, ifOff = escaped.classification;
  if (!ifOff.leavesState && !outranks(ifOff.intent, intent) && ifOff.statements <= statements) {
    return standard;
  }
  const classification = { ...notUnderstood("depends on standard_conforming_strings"), statements };
  return { ...standard, classification, escaped };
}

function readTokens(scanned: Scanned, dialect: Dialect, options: ClassifyOptions): Reading {
  const spans = splitStatements(scanned.tokens, dialect);
  const writing = readList(options.writingFunctions), reading = readList(options.readingFunctions);
  const calls: string[][] = [];
  const findings = spans.map((span, i) => {
    calls[i] = [];
    return readStatement(span, { dialect, writing, reading, calls: calls[i] });
  });
  const whole = scanned.complete
    ? findings
    : [notUnderstood("ends inside a string, a quoted name or a comment")];
  const classification = whole.length === 0
    ? EMPTY
    : { ...whole.reduce(combineStatements), statements: Math.max(1, spans.length) };
  return { classification, scanned, spans, findings, calls };
}

/** Combines two statements of one text. If they rank equally, the first one gives the query type. */
function combineStatements(one: StatementFinding, other: StatementFinding): StatementFinding {
  const begins = one.intent === "transaction";
  if (begins !== (other.intent === "transaction")) {
    return notUnderstood("mixes transaction control with other statements");
  }
  const { queryType } = outranks(other.intent, one.intent) ? other : one;
  return { ...add(one, other), queryType };
}

/** Whether a text certainly only reads: it calls no unknown function, and leaves nothing in its session. */
export function isPureRead({ intent, callsUnknown, leavesState }: Classification): boolean {
  return intent === "read" && callsUnknown !== true && !leavesState;
}

/** Whether it runs a function, a procedure or a block of the application, which may leave any session state. */
export function runsCode({ callsUnknown, queryType }: Classification): boolean {
  return callsUnknown === true || queryType === "procedure";
}
