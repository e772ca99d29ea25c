/**
 * Drizzle's columns store a `timestamp` and a `date` in UTC. This module reads in UTC the dates that pass no column:
 * those that `execute()` returns in Drizzle 1.x.
 *
 * @module
 */

import { dateDecoder } from "../../shared/postgres/types/codecs.ts";
import { utcDate } from "../../shared/postgres/types/dates.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import type { PgTypes } from "../../shared/postgres/types/pg-values.ts";
import { PARSERS } from "../../shared/query-builders/pg-rows.ts";

/** The connector's `types`, or else the parsers of `pg`, but what these read in local time is read in UTC. */
export function readingUtc(types: PgTypes | undefined): PgTypes {
  return {
    getTypeParser(type, format) {
      const local = PARSERS[type] ?? String, parse = types?.getTypeParser(type, format) ?? local;
      const utc = dateDecoder(type, utcDate);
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
