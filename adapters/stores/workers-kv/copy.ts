/**
 * Encodes the copy of the shared state in Workers KV. A new isolate uses the copy if the Durable Object that holds the
 * original is slow or unreachable.
 *
 * The copy's age is the reader's wall-clock time minus the writer's timestamp. Cloud machines' clocks agree to within
 * milliseconds, and any skew only lengthens or shortens open-circuit periods by the amount of the skew.
 *
 * @module
 */

import { readSnapshot } from "../../../src/sharing/rules/codec.ts";
import { field, fieldsOf, readNumber } from "../../../src/sharing/rules/read-json.ts";
import { SHARED_STATE_FORMAT, type Snapshot } from "../../../src/model/shared-state.ts";
import { ageSnapshot } from "./age-snapshot.ts";
import { parseJson } from "../../shared/web/exact-json.ts";

/** Encodes a snapshot and the current time as JSON. */
export function writeCopy(snapshot: Snapshot, now: number): string {
  return JSON.stringify({ v: SHARED_STATE_FORMAT, at: now, snapshot });
}

/** Decodes a copy and adjusts its durations for its age. Returns `undefined` if the text is invalid. */
export function readCopy(text: string, now: number): Snapshot | undefined {
  const fields = fieldsOf(parseJson(text));
  const at = fields && readNumber(field(fields, "at"));
  const snapshot = fields && readSnapshot(field(fields, "snapshot"));
  if (at === undefined || snapshot === undefined) return undefined;
  return ageSnapshot(snapshot, Math.max(0, now - at));
}
