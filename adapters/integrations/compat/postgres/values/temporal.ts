/**
 * Temporal's values for the drop-in, which gives a `PlainTime` and a `Duration` a type too.
 *
 * @module
 */

import { temporalName } from "../../../../../src/model/values/temporal.ts";
import { temporalDateText, temporalDateType } from "../../../../shared/postgres/types/temporal.ts";
import type { TimeZone } from "../../../../shared/postgres/types/time-zone.ts";
import { TIME, TIMESTAMP } from "../../../../shared/postgres/types/type-oids.ts";

const INTERVAL = 1186;

/** The OID of the type that corresponds to a value of Temporal. `undefined` for any other value. */
export function temporalType(value: unknown): number | undefined {
  const name = temporalName(value);
  return name === "PlainTime" ? TIME : name === "Duration" ? INTERVAL : temporalDateType(value);
}

/** The text for a parameter of `type`. A `timestamp` stores an instant in `zone`, as it does a `Date`. */
export function temporalText(value: object, type: number, zone: TimeZone): string {
  const text = temporalDateText(value, type === TIMESTAMP ? zone : undefined);
  // PostgreSQL takes a sign for each field of an interval, and none for the whole.
  return text.startsWith("-P") ? text.slice(1).replace(/[\d.]+/g, "-$&") : text;
}
