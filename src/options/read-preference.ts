/**
 * Reads the option `readPreference` of a client, a session or a call.
 *
 * @module
 */

import { READ_PREFERENCE_MODES, type ReadPreference } from "../model/read-preference.ts";
import { readTags } from "./endpoints.ts";
import type { Inspector } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";

const MODE_WORDS = [...READ_PREFERENCE_MODES, "replica", "replicaPreferred"] as const;

/**
 * Reads a read preference, which is a word or an object.
 * @default {"primary"}, so that no read returns old rows unexpectedly
 */
export function readPreference(
  inspector: Inspector,
  value: unknown,
  path = "readPreference",
): ReadPreference {
  const isObject = typeof value === "object";
  const given = inspector.group<Omit<ReadPreference, "mode"> & { mode?: unknown }>(
    path,
    isObject ? value : { mode: value },
    RULES.readPreference,
  );
  const { mode = "primary", tags, latencyWindowMs, maxLagMs } = given;
  if (given.mode === undefined && tags !== undefined) {
    inspector.add(`${path}.mode`, "none", 'a mode beside tags, such as "secondaryPreferred"');
  }
  const word = inspector.word(isObject ? `${path}.mode` : path, mode, MODE_WORDS);
  return {
    mode: (word?.replace("replica", "secondary") ?? "primary") as ReadPreference["mode"],
    tags: Array.isArray(tags)
      ? tags.map((set, i) => readTags(inspector, `${path}.tags[${i}]`, set))
      : tags === undefined
      ? []
      : [readTags(inspector, `${path}.tags`, tags)],
    latencyWindowMs,
    maxLagMs,
  };
}
