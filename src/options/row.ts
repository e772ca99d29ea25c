/**
 * One row of the option table: a numeric option's default, unit, range and description.
 *
 * @module
 */

/** One numeric option. */
export interface OptionRow {
  /** The default; `undefined`: off unless given. */
  readonly default: number | undefined;
  readonly unit: "ms" | "ratio" | "count" | "factor";
  /** The lowest and the highest allowed value. Counts are whole numbers. */
  readonly range: readonly [number, number];
  readonly says: string;
}

/** The longest delay of a timer on the web platform (2³¹ − 1 ms). */
export const MAX_MS = 2_147_483_647;
