/**
 * User-defined types: enums, domains, composites and extension types. Their OIDs differ between databases. When a
 * result or a parameter has an unknown OID, the driver queries `pg_type` for its element type or its base type.
 *
 * @module
 */

import type { RawRow } from "../../../../src/model/result.ts";
import { readArray } from "./arrays.ts";
import type { Codec } from "./codecs.ts";
import {
  delimiterOf,
  ELEMENT_TYPES,
  FIRST_USER_DEFINED_OID,
  isUserDefinedType,
  STRING_TYPES,
} from "./type-oids.ts";
import { MAX_PREFETCHED } from "./limits.ts";

/** What the catalog says about a type. */
export interface TypeFacts {
  /** The base type of a domain; otherwise the type itself. */
  readonly base: number;
  /** Set for an array. */
  readonly element?: number | undefined;
  readonly delimiter?: string;
  /** Whether it is a string type, such as `text` or `citext`. */
  readonly isText?: boolean;
  /** Whether it is PostGIS's `geometry` or `geography`. */
  readonly isSpatial?: boolean;
}

/** A connector's cache of user-defined types. */
export class UserDefinedTypes {
  /** Set once the server has rejected a string for an unknown type. Such types are then looked up first. */
  hasFailedGuess = false;
  readonly #known = new Map<number, TypeFacts>();
  #isLookupRefused = false;

  /** Whether the type must be looked up before its values can be decoded. */
  isNew(type: number): boolean {
    return isUserDefinedType(type) && !this.#known.has(type) && !this.#isLookupRefused;
  }

  /** The facts of a type, or of the base type under all its domains. */
  resolve(type: number): TypeFacts {
    const found = this.#known.get(type);
    if (found) return found.base === type ? found : this.resolve(found.base);
    const element = ELEMENT_TYPES.get(type);
    const delimiter = delimiterOf(element ?? 0);
    return { base: type, element, delimiter, isText: STRING_TYPES.includes(type) };
  }

  /** The next type to look up before values of `type` can be encoded: itself, a base type or an element type. */
  missingFor(type: number): number | undefined {
    if (!isUserDefinedType(type)) return undefined;
    const { base, element = 0 } = this.resolve(type);
    return this.isNew(base) ? base : this.missingFor(element);
  }

  /** The parser for an array type. Returns `undefined` for other types, which stay strings. */
  parserOf(
    type: number,
    types: { codecOf(type: number): Codec | undefined },
  ): ((text: string) => unknown) | undefined {
    const found = this.#known.get(type);
    if (found?.element === undefined) return undefined;
    const decodeText = types.codecOf(found.element)?.decodeText;
    return (text) => readArray(text, decodeText, found.delimiter);
  }

  learn(requested: readonly number[], rows: readonly RawRow[]): void {
    for (const [type, element, delimiter, base, category, name] of rows) {
      this.#known.set(Number(type), {
        base: Number(base) || Number(type),
        element: Number(element) || undefined,
        delimiter: delimiter ?? ",",
        isText: category === "S",
        isSpatial: category === "U" && (name === "geometry" || name === "geography"),
      });
    }
    // A type without a row was dropped in the meantime.
    for (const type of requested) if (!this.#known.has(type)) this.#known.set(type, { base: type });
  }

  /** Stops lookups after the server refused one. Values of unknown types then stay strings. */
  disableLookups(): void {
    this.#isLookupRefused = true;
  }

  /** Clears the cache. Called when an OID may now mean another type, as after a schema change or a lost connection. */
  forget(): void {
    this.#known.clear();
  }
}

/**
 * The catalog query for these types. It prefetches other user-defined types, except composite types and their arrays,
 * which exist for every table and rarely appear in results.
 */
export function typeQuery(types: readonly number[]): string {
  const requested = types.join(", ");
  return `select t.oid, e.oid, e.typdelim, t.typbasetype, t.typcategory, t.typname
    from pg_catalog.pg_type t left join pg_catalog.pg_type e on e.typarray = t.oid
    where t.oid in (${requested}) or t.oid >= ${FIRST_USER_DEFINED_OID} and coalesce(e.typtype, t.typtype) <> 'c'
    order by t.oid in (${requested}) desc, t.oid desc limit ${types.length + MAX_PREFETCHED}`;
}
