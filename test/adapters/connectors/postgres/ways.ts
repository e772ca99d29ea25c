/**
 * The ways a statement can take; what `run` answers must be the same on each.
 *
 * @module
 */

import type { PostgresOptions } from "../../../../adapters/connectors/postgres/mod.ts";

/** Options that lead a statement each way. */
export const WAYS: readonly (readonly [string, Omit<PostgresOptions, "url">])[] = [
  ["prepared", {}],
  ["with a transform", { transform: {} }],
  ["unprepared", { prepare: false }],
];
