/**
 * The option table: default, unit, range and description of every numeric option.
 *
 * @module
 */

import { DESCRIPTIONS, type OptionPath } from "./generated/descriptions.ts";
import { RULES } from "./generated/rules.ts";
import type { OptionRow } from "./row.ts";
import { at } from "../ports/inspector.ts";

export type { OptionPath } from "./generated/descriptions.ts";
export type { OptionRow } from "./row.ts";

/** The paths of the numeric options of `buffer`. */
export type BufferOptionPath = Extract<OptionPath, `buffer.${string}`>;
/** The paths of the numeric options of `sharing`. */
export type SharingOptionPath = Extract<OptionPath, `sharing.${string}`>;
/** The paths of the numeric options of background work. */
export type BackgroundOptionPath = Extract<
  OptionPath,
  "rampMs" | `${"pool" | "probe" | "recovery" | "outlier" | "alerts" | "alertRule"}.${string}`
>;
/** The paths of the numeric options of calls. */
export type CallOptionPath = Exclude<
  OptionPath,
  BufferOptionPath | SharingOptionPath | BackgroundOptionPath
>;

/** Every numeric option by its path. */
export const OPTION_TABLE: Readonly<Record<OptionPath, OptionRow>> = /* @__PURE__ */ described();

function described(): Record<OptionPath, OptionRow> {
  const rows = Object.entries(RULES).flatMap(([group, rules]) =>
    Object.entries(rules).filter(([, rule]) => rule.range).map(([key, rule]) => {
      const path = at(group, key) as OptionPath;
      return [path, { ...rule, says: DESCRIPTIONS[path] }];
    })
  );
  return Object.fromEntries(rows) as Record<OptionPath, OptionRow>;
}
