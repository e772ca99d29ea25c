/**
 * Which differences can follow from an earlier call of a program. Each needs both the call that caused it and a statement
 * that can show it.
 *
 * @module
 */

import { type Fragment, has } from "../program.ts";
import { TABLES } from "../schema.ts";
import type { Difference, PastCall } from "./compare.ts";
import { ownError, RETRIED } from "./outcome.ts";

/** A kind of state that a function, view or trigger can leave in its session. */
interface State {
  readonly leftBy: RegExp;
  /** The statements whose result depends on it. */
  readonly readBy: RegExp;
  /** The errors that it can cause or prevent in those statements. */
  readonly errors?: RegExp;
  /** Where it shows between two steps. */
  readonly aspect?: string;
}

const STATES: readonly State[] = [
  {
    leftBy:
      /enter|set app\.tenant|lower\(1|1::shop\.mood|<<<|tenant_name|shop\.(?:guarded|login|parted|ruled|checked|stamped|parent)/,
    readBy: /tenant\(\)|current_setting\('app|\b(?:mine|doc)\b/,
  },
  {
    leftBy: /set search_path/,
    readBy: /(?<!\.)\b(?:item|label|mine|doc|citext|lower)\b|\.entered|current_schema|search_path/,
    errors: /^(?:42...|22P02|23...|57014|55P03|57P01|timeout)$/,
  },
  {
    leftBy: /set (?:timezone|datestyle)/,
    readBy: /timestamp|timetz|\bdate|_date/,
    errors: /^2200/,
  },
  { leftBy: /set intervalstyle/, readBy: /interval/ },
  { leftBy: /set bytea_output/, readBy: /bytea/ },
  { leftBy: /set extra_float_digits/, readBy: /float/ },
  { leftBy: /set array_nulls/, readBy: /\[\]/, errors: /^22/ },
  { leftBy: /set standard_conforming_strings/, readBy: /\\/, errors: /^22/, aspect: "heard" },
  { leftBy: /set client_encoding/, readBy: /\P{ASCII}(?<!¤)/u, errors: /^22/ },
  { leftBy: /set default_transaction_read_only/, readBy: /transaction_read_only/ },
  { leftBy: /set default_transaction_isolation/, readBy: /transaction_isolation/ },
  { leftBy: /set (?:enable_indexscan|random_page_cost)/, readBy: /descending|enable_indexscan/ },
  {
    leftBy: /shop\.claim/,
    readBy: /advisory|shop\.claim/,
    errors: /^(?:57014|55P03|timeout)$/,
    aspect: "locks",
  },
  { leftBy: /listen news/, readBy: /pg_listening_channels/, aspect: "heard" },
  { leftBy: /exists scratch/, readBy: /scratch/, errors: /^42P0[17]$/, aspect: "heard" },
];

/** Whether the text of a statement, or a string among its values, matches. */
export function mentions(statements: readonly Fragment[], pattern: RegExp): boolean {
  return statements.some(({ text, values }) =>
    [text, ...values.flat()].some((part) => typeof part === "string" && pattern.test(part))
  );
}

export function statementsOf(calls: readonly PastCall[]): Fragment[] {
  return calls.flatMap(({ statements }) => statements);
}

/** The statements that a difference is about. */
export function sourcesOf({ aspect, point, outcomes }: Difference): readonly Fragment[] {
  if (TABLES.includes(aspect)) {
    const table = new RegExp(`(?:into|update|from) (?:\\w+\\.)?${aspect.split(".")[1]}\\b`, "i");
    return statementsOf(point.earlier).filter((one) => has(one, "writes") && table.test(one.text));
  }
  const error = outcomes?.[1].error;
  if (point.statements.length > 0 || error === undefined) return point.statements;
  // A transaction or savepoint ends with the error of its statement.
  return statementsOf(point.earlier.filter(({ outcome }) => outcome?.error === error));
}

function isInData({ aspect }: Difference): boolean {
  return /^(?:value|rows|rowCount|fields)$/.test(aspect) || TABLES.includes(aspect);
}

/** Whether the difference is in how a call failed, and either driver gave one of the errors. */
function isInError({ outcomes }: Difference, errors: RegExp | undefined): boolean {
  return outcomes?.some(({ end }) => errors?.test(end)) === true;
}

/** A reserved connection is cleared at its release, unless it ran nothing but transactions. */
function mayOutlast({ place, wasInTransaction, statements }: PastCall): boolean {
  return place !== "client" || wasInTransaction === true ||
    // After DDL, any call of the function or view leaves the state.
    statements.some((one) => has(one, "control", "ddl"));
}

/** Whether it shows the state that a function, view or trigger has left in a connection of the pool. */
export function showsHiddenState(difference: Difference): boolean {
  const calls = difference.point.earlier.filter(mayOutlast);
  const hidden = statementsOf(calls).filter((one) => has(one, "hidden"));
  if (mentions(hidden, /set default_transaction_read_only/) && isInError(difference, /^25006$/)) {
    return true;
  }
  return STATES.some(({ leftBy, readBy, errors, aspect }) =>
    mentions(hidden, leftBy) && (difference.aspect === aspect ||
      mentions(sourcesOf(difference), readBy) &&
        (isInData(difference) || isInError(difference, errors)))
  );
}

/** Whether it shows a lock that a view has taken, or a row that it has written, on a reserved connection. */
export function showsViewOnPrimary(difference: Difference): boolean {
  const reserved = statementsOf(difference.point.earlier.filter(({ place }) => place === "client"));
  const shows = (view: RegExp, read: RegExp) =>
    mentions(reserved, view) && mentions(sourcesOf(difference), read);
  return difference.point.setting.surface === "methods" && difference.point.place === "call" &&
    isInData(difference) &&
    (shows(/shop\.claiming/, /shop\.claiming/) || shows(/shop\.audited/, /from shop\.entry/));
}

/** Whether it is about a parameter for a column that has got another type without holdfast seeing it. */
export function showsFormerType(difference: Difference): boolean {
  const { earlier } = difference.point;
  const columns = statementsOf(earlier.filter(({ place }) => place === "outside"))
    .flatMap(({ text }) => /alter (\w+) type/.exec(text)?.[1] ?? []);
  const hidden = statementsOf(earlier).filter((one) => has(one, "hidden"));
  if (mentions(hidden, /set search_path/)) columns.push("code");
  const bound = sourcesOf(difference).filter((one) => Reflect.get(one, "form") !== "literals");
  return columns.some((column) => mentions(bound, new RegExp(`\\b${column} [=<] ¤`))) &&
    (isInData(difference) || isInError(difference, /^(?:22P02|42883|42804)$/));
}

/** Whether it shows the plan of a statement, after a function has changed a planner setting. */
export function showsFormerPlan(difference: Difference): boolean {
  const hidden = statementsOf(difference.point.earlier).filter((one) => has(one, "hidden"));
  return mentions(hidden, /set (?:enable_indexscan|random_page_cost)/) && isInData(difference) &&
    mentions(sourcesOf(difference), /descending/);
}

/** Whether it is in a number from the sequence, after several attempts of a call that advances it. */
export function showsSkippedNumbers(difference: Difference): boolean {
  const retried = difference.point.earlier.filter(({ outcome }) =>
    outcome !== undefined && RETRIED.test(outcome.end) && ownError(outcome)?.attempts !== 1
  );
  return statementsOf(retried).some((one) => has(one, "nextval")) && isInData(difference) &&
    sourcesOf(difference).some((one) => has(one, "nextval", "currval"));
}
