/**
 * Drizzle's columns store a `timestamp` and a `date` in UTC. This module does the same for the dates that pass no column:
 * those of a template or a placeholder, and those that `execute()` returns in Drizzle 1.x.
 *
 * @module
 */

import { decodersWith } from "../../shared/postgres/types/codecs.ts";
import { isoText } from "../../shared/postgres/types/date-styles.ts";
import { readInstant, readUtc, writeInstant } from "../../shared/postgres/types/dates.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import type { PgTypes } from "../../shared/postgres/types/pg-values.ts";
import { DATE, ELEMENT_TYPES, TIMESTAMP } from "../../shared/postgres/types/type-oids.ts";
import {
  type UntypedEncoder,
  untypedEncoder,
} from "../../shared/postgres/types/untyped-parameters.ts";
import { PARSERS } from "../../shared/query-builders/pg-rows.ts";

/** Writes a `Date` as a text in UTC, whose offset `timestamptz` applies, and `timestamp` and `date` ignore. */
export const encodeWithUtc: UntypedEncoder = /* @__PURE__ */ untypedEncoder(writeInstant);

const UTC_PARSERS = /* @__PURE__ */ decodersWith({
  [DATE]: (text) => readInstant(isoText(text, undefined)),
  [TIMESTAMP]: (text) => readUtc(isoText(text, undefined)),
});

/** The connector's `types`, or else the parsers of `pg`, but what these read in local time is read in UTC. */
export function readingUtc(types: PgTypes | undefined): PgTypes {
  return {
    getTypeParser(type, format) {
      const local = PARSERS[type] ?? String, parse = types?.getTypeParser(type, format) ?? local;
      const element = ELEMENT_TYPES.get(type) ?? type;
      const utc = element === DATE || element === TIMESTAMP ? UTC_PARSERS[type] : undefined;
      if (utc === undefined) return parse;
      if (parse === local) return utc;
      // `types` in the form of `pg` usually leaves these types to the default parsers of that package.
      return (text) => {
        const value = parse(text);
        return areSameDates(value, local(text)) ? utc(text) : value;
      };
    },
  };
}

function areSameDates(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.every((one, at) => areSameDates(one, b[at]));
  return isDate(a) && isDate(b) ? a.getTime() === b.getTime() : a === b;
}
