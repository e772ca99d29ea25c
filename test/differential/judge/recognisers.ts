/**
 * For each row of docs/differences.md, which differences it describes.
 *
 * @module
 */

import { has, type Trait } from "../program.ts";
import type { Difference } from "./compare.ts";
import { ownError } from "./outcome.ts";

interface Recogniser {
  matches(difference: Difference): boolean;
  /** Whether the databases are still equal afterwards. @default {false} */
  goesOn?(difference: Difference): boolean;
}

const always = (): boolean => true;

function isAbout({ point }: Difference, ...traits: readonly Trait[]): boolean {
  return point.statements.some((statement) => has(statement, ...traits));
}

function isRefused({ aspect, outcomes }: Difference): boolean {
  const error = outcomes && ownError(outcomes[1]);
  return aspect === "end" && error?.code === "USAGE";
}

/** By OID: point, circle, date, interval, and their arrays; numeric[]. */
const OTHER_TYPES: ReadonlySet<unknown> = new Set([
  600,
  718,
  1082,
  1186,
  1017,
  719,
  1182,
  1187,
  1231,
]);
const WRITING_COMMANDS = /^(?:INSERT|UPDATE|DELETE|MERGE|MOVE)$/;

export const RECOGNISERS: Readonly<Record<string, Recogniser>> = {
  "Command tag": {
    matches: ({ aspect, actual, point }) =>
      aspect === "command" && actual === undefined && point.place !== "client",
  },
  "Row count": {
    matches: ({ aspect, actual, expected, outcomes }) =>
      aspect === "rowCount" && actual === 0 &&
      (expected === null ||
        outcomes?.[0].answers.some(({ command, rowCount }) =>
            rowCount === expected && !WRITING_COMMANDS.test(command ?? "")
          ) === true),
  },
  "Several statements": { matches: ({ aspect, actual }) => aspect === "results" && actual === 1 },
  "Types of results": {
    matches: ({ aspect, type }) => aspect === "value" && OTHER_TYPES.has(type),
    goesOn: always,
  },
  "Types of parameters": { matches: (difference) => isAbout(difference, "converted") },
  "Fields of errors": {
    matches: ({ aspect, actual, expected }) =>
      /^error\.(?:internalPosition|internalQuery|dataType|file|line)$/.test(aspect) &&
        actual === undefined ||
      aspect === "error.position" && actual === Number(expected),
  },
  "Values in errors": {
    matches: ({ aspect, actual }) =>
      /^error\.(?:message|detail|hint|where)$/.test(aspect) && /\$\d|…/.test(String(actual)),
  },
  "Session statements": {
    matches: (difference) => isRefused(difference) && isAbout(difference, "session"),
    goesOn: (difference) => difference.point.place === "call" && !isAbout(difference, "writes"),
  },
  "Transaction statements": {
    matches: (difference) =>
      isRefused(difference) && isAbout(difference, "control") &&
      difference.point.place !== "client",
    goesOn: (difference) => difference.point.place === "call" && !isAbout(difference, "writes"),
  },
  "State set in a function": {
    matches: ({ point }) => point.history.includes("hidden outside a client"),
  },
  "COPY": {
    matches: (difference) => difference.aspect === "end" && isAbout(difference, "copy"),
  },
};
