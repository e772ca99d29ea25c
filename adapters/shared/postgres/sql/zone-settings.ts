/**
 * Finds the time zone that a statement or a holdfast session sets. The server reports a new zone only when a request has
 * ended, which is after its rows, and never if the setting has ended with it.
 *
 * @module
 */

import type { SessionSettings } from "../../../../src/model/session-settings.ts";
import { contentOf } from "../../../../src/statement/literals.ts";
import { changesOf } from "../../../../src/statement/session/analyse.ts";
import type { Argument } from "../../../../src/statement/session/session-use.ts";
import { type TimeZone, timeZoneOf } from "../types/time-zone.ts";

/** The zone among the settings, if any. */
export function zoneOfSettings(
  entries: SessionSettings["entries"] | undefined,
): TimeZone | undefined {
  const name = entries?.findLast(([setting]) => setting.toLowerCase() === "timezone")?.[1];
  return name === undefined ? undefined : timeZoneOf(name);
}

/** The zone at the end of a text. `undefined`: the text leaves it alone, or resets it. */
export function zoneSetBy(text: string, params: readonly unknown[]): TimeZone | undefined {
  // A quick filter.
  if (!/\bset(?:_config\b|\s+(?:local\s+|session\s+)?"?time)/i.test(text)) return undefined;
  const read = (argument: Argument): unknown =>
    typeof argument === "number" ? params[argument] : argument;
  let current: TimeZone | undefined, lasting: TimeZone | undefined;
  for (const change of changesOf(text)) {
    if (change.kind === "end") current = lasting;
    if (change.kind !== "set" || String(read(change.name)).toLowerCase() !== "timezone") continue;
    current = change.value === null ? undefined : zoneIn(change.value, params);
    if (String(read(change.isLocal)) !== "true") lasting = current;
  }
  return current;
}

/** The parts are those of `SettingChange`: `set` and the rest of a SET, or the tokens of an argument of `set_config`. */
function zoneIn(parts: readonly Argument[], params: readonly unknown[]): TimeZone | undefined {
  const [first, second] = parts;
  const isCast = parts.length === 3 && String(second).endsWith("::");
  const source = first === "set" ? second : parts.length === 1 || isCast ? first : undefined;
  if (typeof source === "number") return timeZoneOf(String(params[source]));
  if (source?.toLowerCase() === "local") return undefined;
  const literal = /^(?:string)?(e?'.*'|\$.*\$)$/is.exec(source ?? "")?.[1];
  if (literal !== undefined) return timeZoneOf(contentOf(literal));
  return timeZoneOf(first === "set" ? source?.replaceAll('"', "") ?? "" : "");
}
