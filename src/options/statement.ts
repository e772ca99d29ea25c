/**
 * The statement of a call: read from the caller's forms into text and parameters.
 *
 * @module
 */

import { OptionError } from "../errors.ts";
import type { GivenStatement } from "../exactly-once/rules/fingerprint-v1.ts";
import { foreignSqlOf } from "../model/values/parameter-rule.ts";
import {
  isSqlFragment,
  nested,
  render,
  type SqlFragment,
  type StatementOwner,
} from "../statement/tag/fragment.ts";
import { reportRefused } from "../sessions/deferred-call.ts";
import type { SessionOwner } from "../sessions/state.ts";
import { kindOf, show } from "../ports/inspector.ts";

/** An SQL text, whose parameters are passed separately, or a fragment of the `sql` tag, which contains them. */
export type Sql = string | SqlFragment;

const NO_PARAMS: readonly unknown[] = [];

/** Reads one statement. If that throws, an open transaction of `sender` has failed. */
export function readSql(
  sender: SessionOwner,
  statement: Sql,
  params: readonly unknown[] | undefined,
): GivenStatement {
  try {
    if (typeof statement !== "string") return readFragment(sender, statement, params);
    if (params === undefined) return { text: statement, params: NO_PARAMS };
    if (!Array.isArray(params)) {
      refuseParams(
        params,
        "a list with one value for each placeholder. Options are the third argument",
      );
    }
    return { text: statement, params };
  } catch (error) {
    reportRefused(sender, error);
    throw error;
  }
}

function readFragment(
  sender: StatementOwner,
  statement: unknown,
  params: readonly unknown[] | undefined,
): GivenStatement {
  statement = nested(statement);
  // The calls of Neon's driver are lazy, so its users pass their promises to a batch.
  if (statement instanceof Promise) {
    const value =
      "the promise of a statement that has already run alone, and may have changed data";
    const allowed = "a string, { text, params }, or sql`…`";
    throw Object.assign(new OptionError([{ path: "statement", value, allowed }]), {
      executed: "unknown",
    });
  }
  if (!isSqlFragment(statement)) {
    const allowed = `a string or an sql fragment${adviceFor(statement)}`;
    throw new OptionError([{ path: "statement", value: show(statement), allowed }]);
  }
  if (params !== undefined && !(Array.isArray(params) && params.length === 0)) {
    refuseParams(params, "none. An sql fragment contains its own parameters");
  }
  const { text, params: own } = render(statement, sender.client.dialect, sender);
  return { text, params: own, fragment: statement };
}

function adviceFor(statement: unknown): string {
  if (foreignSqlOf(statement) !== undefined) return ' of "holdfast", not of another library';
  const isOfPg = typeof statement === "object" && statement !== null && "text" in statement;
  return isOfPg ? '. If a tool expects pg, use new Pool(db) from "holdfast/pg"' : "";
}

/** Reports the type of an invalid value, never the value itself: parameters are data. */
function refuseParams(params: unknown, allowed: string): never {
  const value = Array.isArray(params) ? "a list" : kindOf(params);
  throw new OptionError([{ path: "params", value, allowed }]);
}

/** Keeps each `db.sql` of a list from running alone. What is no list is refused later. */
export function nestedAll<List>(list: List): List {
  return Array.isArray(list) ? list.map(nested) as List : list;
}
