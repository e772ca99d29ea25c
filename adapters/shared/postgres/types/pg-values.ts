/**
 * Decodes and encodes values like `pg` and `@neondatabase/serverless`, so that migrated code gets the same values. Two
 * types differ on purpose: `numeric[]`, which those drivers round, and `name[]`, which they leave as text.
 *
 * @module
 */

import { dateDecoder, type Decoders, decodersWith } from "./codecs.ts";
import { isoText } from "./date-styles.ts";
import { readDate, utcDate, writeDate, writeInstant } from "./dates.ts";
import { readCircle, readInterval, readPoint } from "./interval.ts";
import { DATE, TIMESTAMP, TIMESTAMPTZ } from "./type-oids.ts";
import { type UntypedEncoder, untypedEncoder } from "./untyped-parameters.ts";

/** Custom type parsers, in the format of the option `types` of `pg` and Neon's driver. */
export interface PgTypes {
  /** Returns the parser for a type OID (`pg_type.oid`). */
  getTypeParser(type: number, format?: "text"): (text: string) => unknown;
}

/** The element types whose arrays are decoded. Other arrays stay strings, as in `pg`. */
const ELEMENTS: ReadonlySet<number> = new Set(
  ("16 17 18 19 20 21 23 24 25 26 114 600 650 700 701 790 829 869 1042 1043 " +
    "1082 1083 1114 1184 1186 1266 1700 2950 3802 3906").split(" ").map(Number),
);

/** The parsers by type OID. A type without an entry stays a string. */
export const PG_PARSERS: Decoders = decodersWith({
  [DATE]: readAnyStyle,
  [TIMESTAMP]: readAnyStyle,
  [TIMESTAMPTZ]: readAnyStyle,
  600: readPoint,
  718: readCircle,
  1186: readInterval,
}, (element) => ELEMENTS.has(element));

function readAnyStyle(text: string): Date | number {
  return readDate(isoText(text, undefined));
}

/** Encodes a parameter with a `Date` in local time. */
export const encode: UntypedEncoder = /* @__PURE__ */ untypedEncoder(writeDate);

/** Encodes a parameter with a `Date` in UTC. */
export const encodeInUtc: UntypedEncoder = /* @__PURE__ */ untypedEncoder(writeInstant);

/** The parsers for `timestamp: "utc"`. `others` parses the types that are no dates. */
export function typesInUtc(others: PgTypes | undefined): PgTypes {
  return {
    getTypeParser: (type, format) =>
      dateDecoder(type, utcDate) ?? others?.getTypeParser(type, format) ?? PG_PARSERS[type] ??
        String,
  };
}
