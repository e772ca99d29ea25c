/**
 * Builds the replies of a scripted endpoint.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer } from "../../../src/model/result.ts";
import { TEXT } from "./raw-rows.ts";

/** A scripted endpoint's reply to a statement: a result, a failure, or `"silence"` to never respond. */
export type Reply = Answer<never> | Failure | "silence";

/** Creates a result with the given rows. */
export function rows(...values: readonly Record<string, unknown>[]): Answer<never> {
  const names = [...new Set(values.flatMap(Object.keys))];
  return {
    rows: values as never[],
    fields: names.map((name) => ({ name, type: TEXT })),
    rowsAffected: 0,
  };
}

/** Creates the result of a command that changed `rowsAffected` rows. */
export function changed(rowsAffected: number): Answer<never> {
  return { rows: [], fields: [], rowsAffected };
}

/** Creates the error with which a hot standby refuses a write. */
export function readOnlyRefusal(): Failure {
  return new Failure({
    origin: "server",
    phase: "answering",
    code: "25006",
    message: "cannot execute INSERT in a read-only transaction",
    connection: "usable",
  });
}
