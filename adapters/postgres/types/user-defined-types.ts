/**
 * Types made in a database: enums, domains, composites, those of extensions. Whether one is an array, and of what, only
 * the server knows, since each database numbers them in its own way. It is asked when a result holds one that is new
 * to the connector.
 *
 * @module
 */

import type { RawRow } from "../../../src/model/result.ts";
import { readArray } from "./arrays.ts";
import type { TypeMap } from "./type-map.ts";
import { FIRST_OWN_TYPE, isOwnType } from "./type-oids.ts";

/** Most types that one question brings, beside those it is about. */
const MAX_ASKED = 2000;

interface ArrayType {
  readonly element: number;
  readonly delimiter: string;
}

/** What a connector knows of them. */
export class UserDefinedTypes {
  /** `undefined`: it is no array. */
  readonly #known = new Map<number, ArrayType | undefined>();
  #isUntold = false;

  /** Whether the server has to be asked before a value of this type can be read. */
  isNew(type: number): boolean {
    return isOwnType(type) && !this.#known.has(type) && !this.#isUntold;
  }

  /** How to read it; `undefined`: it stays text. */
  parserOf(type: number, types: TypeMap): ((text: string) => unknown) | undefined {
    const found = this.#known.get(type);
    if (found === undefined) return undefined;
    const decodeText = types.codecOf(found.element)?.decodeText;
    return (text) => readArray(text, decodeText, found.delimiter);
  }

  learn(asked: readonly number[], rows: readonly RawRow[]): void {
    for (const [type, element, delimiter] of rows) {
      this.#known.set(
        Number(type),
        element === null || element === undefined
          ? undefined
          : { element: Number(element), delimiter: delimiter ?? "," },
      );
    }
    // One that was dropped meanwhile.
    for (const type of asked) if (!this.#known.has(type)) this.#known.set(type, undefined);
  }

  /** The server does not tell: they stay text. */
  giveUp(): void {
    this.#isUntold = true;
  }

  /** Another database may be there now, with other types of the same numbers. */
  forget(): void {
    this.#known.clear();
  }
}

/**
 * Asks for these types, and for all others that the next results are likely to hold. Every table has a type and an array
 * of it, which hardly any result holds.
 */
export function typeQuery(types: readonly number[]): string {
  const asked = types.join(", ");
  return `select t.oid, e.oid, e.typdelim
    from pg_catalog.pg_type t left join pg_catalog.pg_type e on e.typarray = t.oid
    where t.oid in (${asked}) or t.oid >= ${FIRST_OWN_TYPE} and coalesce(e.typtype, t.typtype) <> 'c'
    order by t.oid in (${asked}) desc, t.oid desc limit ${types.length + MAX_ASKED}`;
}
