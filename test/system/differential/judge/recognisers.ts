/**
 * For each row of docs/reference/drop-ins.md, which differences it describes.
 *
 * @module
 */

import { isHoldfastError } from "../../../../mod.ts";
import { has, hasReplica, type Statement, type Trait } from "../program.ts";
import { type Difference, needsSession } from "./compare.ts";
import {
  mentions,
  showsFormerPlan,
  showsFormerType,
  showsHiddenState,
  showsSkippedNumbers,
  showsViewOnPrimary,
  sourcesOf,
  statementsOf,
} from "./consequences.ts";
import { ownError, RETRIED } from "./outcome.ts";
import { patternOf } from "../../../support/pattern.ts";

interface Recogniser {
  matches(difference: Difference): boolean;
  /** Whether the databases are still equal afterwards. @default {false} */
  goesOn?(difference: Difference): boolean;
}

function isAbout({ point }: Difference, ...traits: readonly Trait[]): boolean {
  return point.statements.some((statement) => has(statement, ...traits));
}

function hasForm({ point }: Difference, wanted: Statement["form"]): boolean {
  return point.statements.some(({ form }) => form === wanted);
}

/** Whether the call ended in these ways, with `pg` and with holdfast. */
function ends({ aspect, expected, actual }: Difference, withPg: RegExp, withOwn = /^/): boolean {
  return aspect === "end" && withPg.test(String(expected)) && withOwn.test(String(actual));
}

/** Whether the call failed over `pg` before this could be seen. */
function isNotReached({ aspect, expected }: Difference): boolean {
  return (aspect === "runsOn" || aspect === "processID") && expected === undefined;
}

/** Whether the call may be outside a transaction: the program's own `commit` ends one too. */
function isSingle({ point: { place, ownHistory } }: Difference): boolean {
  return place !== "transaction" || ownHistory.includes("control");
}

/** Whether holdfast refused the call, and sent nothing of it. */
function isRefused(difference: Difference): boolean {
  const error = difference.outcomes && ownError(difference.outcomes[1]);
  return ends(difference, /^/, /^USAGE$/) && error?.executed === "no";
}

/** Whether holdfast ran out of time after an error that `pg` reported at once. The pauses of its retries are random. */
function timesOutInRetry(difference: Difference): boolean {
  const error = difference.outcomes && ownError(difference.outcomes[1]);
  return ends(difference, RETRIED, /^timeout$/) && (error?.attempts ?? 0) > 1 ||
    // Before its second attempt, a refused write waits for a health check.
    ends(difference, /^25006$/, /^timeout$/) && error?.attempts === 1 && error.executed === "no";
}

/** Whether `pg` has changed nothing by a call that holdfast did not run. */
function changesNothing(difference: Difference): boolean {
  const { place } = difference.point;
  return (place === "call" || place === "batch") && !isAbout(difference, "writes", "ddl");
}

/** Whether `actual` is `expected` with `$1` or `…` in place of some parts. */
function isRedacted(expected: unknown, actual: unknown): boolean {
  const kept = String(actual).split(/\$\d+|…/);
  const pattern = patternOf(kept, ".*");
  return kept.length > 1 && new RegExp(`^${pattern}$`, "s").test(String(expected));
}

/** `pg` reads infinity as a number, and a timestamp in another DateStyle than ISO as `null`. */
function isUnread(value: unknown, isOtherStyle: boolean): boolean {
  return [value].flat().some((one) => typeof one === "number" || (isOtherStyle && one === null));
}

/** What was heard, without the notices that the schema's view raises. */
function withoutViews(heard: unknown): string {
  return [heard].flat().filter((one) => one !== "notice 00000: heard view").join();
}

/** What was heard, without the warnings of unlocks that found no lock. */
function withoutUnlocks(heard: unknown): string {
  return [heard].flat().filter((one) => !String(one).includes("you don't own a lock")).join();
}

const always = (): boolean => true;
/** The OIDs of `point`, `circle`, `date`, `interval` and their arrays, and of `numeric[]`. */
const OTHER_TYPES: readonly unknown[] = [600, 1017, 718, 719, 1082, 1182, 1186, 1187, 1231];
/** The timestamps, and their arrays. */
const TIMESTAMP_TYPES: readonly unknown[] = [1114, 1115, 1184, 1185];
const JSON_TYPES: readonly unknown[] = [114, 3802];
const WRITING_COMMANDS = /^(?:INSERT|UPDATE|DELETE|MERGE|MOVE)$/;
const LOST = /^(?:lost|57P01|08P01)$/;

export const RECOGNISERS: Readonly<Record<string, Recogniser>> = {
  "Command tag": {
    matches: ({ aspect, expected, actual }) =>
      aspect === "command" &&
      (typeof actual === "string" ? actual.startsWith(`${String(expected)} `) : expected === null),
  },
  "Row count": {
    matches: ({ aspect, actual, expected, outcomes }) =>
      aspect === "rowCount" && actual === 0 &&
      outcomes?.[0].answers.some(({ command, rowCount }) =>
          rowCount === expected && !WRITING_COMMANDS.test(command ?? "")
        ) === true,
  },
  "Several statements": {
    matches: (difference) =>
      difference.aspect === "results" && difference.actual === 1 ||
      isRefused(difference) && difference.point.place === "batch" && isAbout(difference, "script"),
    goesOn: changesNothing,
  },
  "Types of results": {
    matches: ({ aspect, type, expected, actual, point, outcomes }) =>
      // The server reports the style only after the script (docs/reference/types.md).
      aspect === "end" && String(outcomes?.[1].error).includes("A date cannot be read") &&
        mentions(
          point.statements.filter((one) => has(one, "script", "hidden")),
          /datestyle|timezone/,
        ) ||
      aspect === "value" && (OTHER_TYPES.includes(type) ||
          TIMESTAMP_TYPES.includes(type) &&
            isUnread(
              expected,
              mentions([...statementsOf(point.earlier), ...point.statements], /German/),
            ) ||
          type === "user-defined" && Array.isArray(actual) && `{${actual.join()}}` === expected ||
          JSON_TYPES.includes(type) && typeof actual === "string" && Number(actual) === expected),
    goesOn: ({ aspect }) => aspect === "value",
  },
  "Types of parameters": {
    matches: (difference) =>
      isAbout(difference, "converted") ||
      difference.aspect.startsWith("error.") &&
        sourcesOf(difference).some((one) => has(one, "converted")) ||
      // A boolean, a bigint, a date and bytes declare their type.
      difference.point.setting.surface === "methods" && ends(difference, /^/, /^42846$/),
  },
  "Invalid Unicode": {
    matches: (difference) => ends(difference, /^/, /^NOT_UNICODE$/),
  },
  "Abandoned statements": {
    matches: (difference) =>
      difference.aspect === "runsOn" && difference.expected === true &&
        difference.actual === false ||
      // pg-cursor misses a timeout after its last row, and waits until the operator cancels the commit.
      ends(difference, /^57014$/, /^timeout$/) && hasForm(difference, "cursor"),
    goesOn: ({ aspect }) => aspect === "runsOn",
  },
  "Number of parameters": {
    matches: (difference) =>
      ends(difference, /^(?:42P02|25P02)$/, /^PARAMETER$/) ||
      // With `pg` an earlier statement has failed first.
      ends(difference, /^(?!ok$)/, /^PARAMETER$/) &&
        (isAbout(difference, "script") || difference.point.place === "batch"),
    goesOn: changesNothing,
  },
  "Classes of errors": {
    matches: (difference) => {
      const { aspect, expected, actual, outcomes } = difference;
      const error = outcomes?.[1].error;
      const isPlain = isHoldfastError(error) && error.code === "QUERY";
      if (aspect === "error.message") return !isPlain;
      if (aspect.startsWith("error.")) return !isPlain && actual === undefined;
      return ends(difference, LOST, /^(?:UNAVAILABLE|CLOSED|AMBIGUOUS_WRITE|57P01)$/) ||
        expected === "rolled back" && isRefused(difference);
    },
    goesOn: always,
  },
  "Fields of errors": {
    matches: ({ aspect, actual, expected }) =>
      /^error\.(?:internalPosition|internalQuery|dataType|file|line)$/.test(aspect) &&
        actual === undefined ||
      aspect === "error.position" && actual === Number(expected) ||
      aspect === "error.routine" && /^exec_\w+$/.test(`${String(expected)}${String(actual)}`),
  },
  "Values in errors": {
    matches: ({ aspect, expected, actual }) =>
      /^error\.(?:message|detail|hint|where)$/.test(aspect) && isRedacted(expected, actual) ||
      aspect === "error.where" && String(expected).startsWith(`${String(actual)}: `),
  },
  "Session statements": {
    matches: (difference) =>
      // No reset of a session ends the seed of `random()`, so the `pg.Pool` for `db` keeps it.
      difference.aspect === "value" && difference.point.setting.surface === "methods" &&
        difference.point.statements.some(({ text }) => text.includes("random()")) ||
      // A transaction that only listens is refused at its commit.
      isRefused(difference) && difference.point.setting.surface === "methods" &&
        String(difference.outcomes?.[1].error).includes("LISTEN listens") ||
      isRefused(difference) && isAbout(difference, "session", "local") &&
        (difference.point.place !== "client" || difference.point.setting.topology === "pooler"),
    goesOn: changesNothing,
  },
  "Transaction statements": {
    matches: (difference) =>
      isRefused(difference) && isAbout(difference, "control") &&
      difference.point.place !== "client",
    goesOn: changesNothing,
  },
  "Sequence values": {
    matches: (difference) =>
      isAbout(difference, "currval") &&
      !difference.point.ownHistory.includes("advanced a sequence") &&
      (ends(difference, /^55000$/) || ends(difference, /^/, /^55000$/) ||
        difference.aspect === "value"),
  },
  "Retries": {
    matches: (difference) =>
      isSingle(difference) && ends(difference, /^(?:55P03|57P01)$/) ||
      isSingle(difference) && timesOutInRetry(difference) ||
      showsSkippedNumbers(difference),
  },
  "Idle clients": {
    matches: (difference) =>
      (ends(difference, LOST) || isNotReached(difference)) && difference.point.place === "client" &&
      difference.point.ownHistory.includes("disconnect") &&
      !needsSession(difference.point.ownHistory),
  },
  "Reads on replicas": {
    matches: (difference) => {
      const { setting: { topology }, blocksReads, place } = difference.point;
      return (topology === "replica" || topology === "hedged") &&
        (difference.aspect === "value" && isAbout(difference, "server") ||
          showsViewOnPrimary(difference) ||
          ends(difference, /^(?:57014|55P03|57P01|timeout)$/, /^25006$/) ||
          (place === "transaction" || place === "batch") &&
            String(difference.outcomes?.[1].error).includes("during recovery") ||
          blocksReads && !isAbout(difference, "writes", "ddl") &&
            ends(difference, /^(?:57014|55P03|timeout)$/));
    },
  },
  "Pooled settings": {
    matches: (difference) =>
      difference.point.setting.topology === "pgpool" &&
      difference.point.program.onConnect !== undefined && ends(difference, /^25006$/),
  },
  "Pooled locks": {
    matches: (difference) => {
      const { aspect, expected, actual, point: { setting, statements } } = difference;
      return setting.topology === "pooler" &&
        (aspect === "heard"
          ? withoutUnlocks(expected) === withoutUnlocks(actual)
          : isRefused(difference) && mentions(statements, /pg_advisory_unlock/));
    },
  },
  "Open transactions": {
    matches: (difference) =>
      difference.point.followsOpenRelease ||
      isRefused(difference) && difference.point.place === "call" &&
        String(difference.outcomes?.[1].error).includes("cannot leave a transaction open"),
  },
  "Process id": {
    matches: ({ aspect, actual, point: { setting, ownHistory } }) =>
      aspect === "processID" && String(actual) === "none,right" &&
      // The connection that is left for it may be in use for a health check, or being cleared.
      (hasReplica(setting.topology) || ownHistory.includes("checked out earlier")),
  },
  "Notices of reads": {
    matches: ({ aspect, expected, actual }) =>
      aspect === "heard" && withoutViews(expected) === withoutViews(actual),
  },
  "Named queries": {
    matches: (difference) =>
      ends(difference, /^(?:26000|0A000)$/) &&
      hasForm(difference, "named"),
  },
  "Prepared statements": {
    matches: (difference) => showsFormerType(difference) || showsFormerPlan(difference),
  },
  "Cursors": {
    matches: (difference) => ends(difference, /^55006$/) && isAbout(difference, "ddl"),
  },
  "COPY": {
    matches: (difference) => ends(difference, /^/) && isAbout(difference, "copy"),
  },
  "State set in a function": { matches: showsHiddenState },
};
