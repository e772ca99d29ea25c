/**
 * Encodes a step's parameters for its Bind.
 *
 * @module
 */

import { unencodable } from "../../../../shared/postgres/protocol/failure.ts";
import type { BindValue } from "../../../../shared/postgres/protocol/frontend.ts";
import type { TypeMap } from "../../../../shared/postgres/types/type-map.ts";
import { ARRAY_IN_LIST } from "../../../../shared/postgres/sql/in-lists.ts";
import { TIMESTAMPTZ } from "../../../../shared/postgres/types/type-oids.ts";
import type { Step } from "../step.ts";
import type { Plan } from "./plan.ts";

/** The strings of a `raw` statement, bytes without a description, and most dates are left as they are. */
export function encode(
  { params, format, hasRawStrings }: Step,
  { statement, facts }: Plan,
  map: TypeMap,
  types: readonly number[] | undefined = statement?.description.types,
): BindValue[] {
  const values = params.slice();
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (typeof value === "string" ? hasRawStrings : !types && value instanceof Uint8Array) continue;
    const type = types?.[i] ?? 0;
    if (type === TIMESTAMPTZ && !format && isBinaryDate(value, map)) continue;
    try {
      if (typeof value === "object" && map.joinsArray(value, type) && facts.listItems.has(i)) {
        throw new TypeError(ARRAY_IN_LIST);
      }
      const encoded = map.encodeIn(format, value, type);
      if (encoded !== value) values[i] = encoded;
    } catch (error) {
      throw unencodable(i, error);
    }
  }
  return values as BindValue[]; // the loop leaves only bind values
}

function isBinaryDate(value: unknown, { isCustom, settings }: TypeMap): boolean {
  return value instanceof Date && !Number.isNaN(value.getTime()) && !isCustom &&
    settings.allowsBinary === true;
}
