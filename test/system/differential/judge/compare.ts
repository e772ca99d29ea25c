/**
 * The differences between what `pg` and holdfast gave at one point of a program.
 *
 * @module
 */

import { isDeepStrictEqual } from "node:util";
import type { Fragment, Program, Setting, Statement, Trait } from "../program.ts";
import type { Answer } from "../run/subject.ts";
import type { Outcome } from "./outcome.ts";

/** What has happened in a run. */
export type Event =
  | Trait
  | "disconnect"
  | "lost transaction"
  /** DDL has made a function, view or default leave state, so statements without `hidden` may leave some too. */
  | "redefined to leave state"
  | "checked out earlier"
  | "released in a transaction"
  | "advanced a sequence";

/** Whether a client with this history needs its session. */
export function needsSession(history: readonly Event[]): boolean {
  return history.some((event) => ["session", "hidden", "lost transaction"].includes(event));
}

/** A call that has ended, or a statement of another session. */
export interface PastCall {
  readonly statements: readonly Fragment[];
  readonly place: Point["place"] | "outside";
  /** It ran on a client in a transaction of the program's own. */
  readonly wasInTransaction?: boolean;
  readonly outcome?: Outcome;
}

/** A point of a program. */
export interface Point {
  readonly setting: Setting;
  readonly program: Program;
  /** The number of the step, and the way into it. */
  readonly path: string;
  readonly place: "call" | "client" | "transaction" | "batch" | "burst" | "between steps";
  readonly statements: readonly Statement[];
  readonly earlier: readonly PastCall[];
  /** Before this step, an open transaction had a lock that makes reads wait. */
  readonly blocksReads: boolean;
  /** What has happened on this client since it was checked out, or in this transaction. */
  readonly ownHistory: readonly Event[];
  /** It is in a transaction that has had savepoints side by side. */
  readonly overlaps: boolean;
  /** A client has gone back to its pool with an open transaction. */
  readonly followsOpenRelease: boolean;
}

export interface Difference {
  readonly point: Point;
  /** Such as `end`, `value`, `error.detail` or `locks`. */
  readonly aspect: string;
  readonly expected: unknown;
  readonly actual: unknown;
  /** For a `value`: the type of its column. */
  readonly type?: unknown;
  /** For a call: all that `pg` and holdfast gave. */
  readonly outcomes?: readonly [Outcome, Outcome];
}

export type Found = Omit<Difference, "point">;

/** One difference for each property that is not equal. */
export function compareProperties(expected: object, actual: object, prefix = ""): Found[] {
  return [...new Set([...Object.keys(expected), ...Object.keys(actual)])].flatMap((name) =>
    unequal(prefix + name, Reflect.get(expected, name), Reflect.get(actual, name))
  );
}

export function compareOutcomes(expected: Outcome, actual: Outcome): Found[] {
  const found = expected.end === actual.end
    ? [
      ...compareProperties(expected.report ?? {}, actual.report ?? {}, "error."),
      ...unequal("results", expected.answers.length, actual.answers.length),
      ...actual.answers.flatMap((answer, i, { length }) => {
        const other = expected.answers.at(i - length);
        return other === undefined ? [] : compareAnswers(other, answer);
      }),
    ]
    : unequal("end", expected.end, actual.end);
  return found.map((each) => ({ ...each, outcomes: [expected, actual] }));
}

function compareAnswers(expected: Answer, actual: Answer): Found[] {
  const shape = ({ rows }: Answer): unknown => rows.map((row) => Object.keys(row));
  const otherRows = isDeepStrictEqual(shape(expected), shape(actual))
    ? []
    : unequal("rows", expected.rows, actual.rows);
  const values = expected.rows.flatMap((row, i) =>
    compareProperties(row, actual.rows[i] ?? {}).filter((found) =>
      !isDeepStrictEqual(byClassName(found.expected), byClassName(found.actual))
    ).map((found) => ({
      ...found,
      aspect: "value",
      type: expected.fields.findLast(({ name }) => name === found.aspect)?.dataTypeID,
    }))
  );
  return [
    ...unequal("command", expected.command, actual.command),
    ...unequal("rowCount", expected.rowCount, actual.rowCount),
    ...unequal("insertId", expected.insertId, actual.insertId),
    ...unequal("fields", expected.fields, actual.fields),
    ...otherRows.length > 0 ? otherRows : values,
  ];
}

/** Neon's driver bundles its own copy of `pg`'s class for intervals. */
function byClassName(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(byClassName);
  return value?.constructor?.name === "PostgresInterval"
    ? { PostgresInterval: { ...value } }
    : value;
}

function unequal(aspect: string, expected: unknown, actual: unknown): Found[] {
  return isDeepStrictEqual(expected, actual) ? [] : [{ aspect, expected, actual }];
}
