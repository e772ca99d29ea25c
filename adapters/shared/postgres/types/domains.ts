/**
 * Encodes parameters for user-defined types. A domain's values are encoded for its base type, except that a string or a
 * number that is a valid input text is sent as that text.
 *
 * @module
 */

import { isPackedColumn } from "../../../../src/model/values/packed-column.ts";
import { hasMethod } from "../../../../src/model/values/parameter-rule.ts";
import { writeArray } from "./arrays.ts";
import type { Codec } from "./codecs.ts";
import { isJsDateText } from "./date-texts.ts";
import { BYTEA, DATE_TYPES, isJson, isUserDefinedType } from "./type-oids.ts";
import type { UserDefinedTypes } from "./user-defined-types.ts";
import {
  bytesIn,
  type Encoder,
  hexOf,
  knownText,
  parameterText,
  withToPostgres,
} from "./value-text.ts";

const JSON_SCALAR = /^\s*(?:true|false|null|-?\d[\d.eE+-]*)\s*$/;

/**
 * What may happen to a value that is sent for a user-defined type before that type is looked up. `refusal`: the server
 * rejects the Bind if the type is a domain over JSON. `change`: it may store another value.
 */
export function riskOfUnknownType(value: unknown): "none" | "refusal" | "change" {
  if (typeof value === "string") {
    return JSON_SCALAR.test(value) || isJsDateText(value) ? "change" : "refusal";
  }
  if (typeof value !== "object" || value === null) return "none";
  return value.constructor === Object && !hasMethod(value, "toPostgres") ? "none" : "change";
}

/** The types to look up before these parameters are encoded. `mayFail`: a rejected Bind can be repeated. */
export function typesToLookUp(
  ownTypes: Pick<UserDefinedTypes, "missingFor">,
  types: readonly number[],
  { params, hasRawStrings }: {
    readonly params: readonly unknown[];
    readonly hasRawStrings: boolean;
  },
  mayFail: boolean,
): number[] {
  const found: number[] = [];
  for (let i = 0; i < params.length; i++) {
    const value = params[i];
    const missing = ownTypes.missingFor(types[isPackedColumn(value) ? i - 1 : i] ?? 0);
    if (missing === undefined || (hasRawStrings && typeof value === "string")) continue;
    const risk = riskOfUnknownType(value);
    if (risk === "change" || (risk === "refusal" && !mayFail)) found.push(missing);
  }
  return found;
}

/** The encoder of a user-defined type, from the codecs of the built-in ones. */
export function domainEncoder(
  type: number,
  ownTypes: UserDefinedTypes,
  codecs: ReadonlyMap<number, Codec>,
  isElement = false,
): Encoder {
  const { base, element, delimiter, isText, isSpatial } = ownTypes.resolve(type);
  if (isText) return knownText;
  if (isUserDefinedType(base) && element === undefined && !isSpatial) return parameterText;
  const encodeBase = codecs.get(base)?.encode ?? parameterText;
  const encode = withToPostgres((value) => {
    if (element !== undefined && Array.isArray(value)) {
      const one = domainEncoder(element, ownTypes, codecs, true);
      // An inner array is one element if the elements are arrays, and otherwise a further dimension.
      if (ownTypes.resolve(element).element === undefined) return writeArray(value, one, delimiter);
      return writeArray(value.map((item) => item === null ? null : one(item)), String, delimiter);
    }
    const bytes = bytesIn(value);
    // PostGIS reads WKB as hex digits without a prefix.
    if (isSpatial && bytes) return hexOf(bytes).slice(2);
    if (isJson(base)) return documentText(value, isElement) ?? encodeBase(value);
    const isForBase = base === BYTEA
      ? Array.isArray(value) || ArrayBuffer.isView(value)
      : DATE_TYPES.includes(base) && typeof value !== "number";
    return isForBase ? encodeBase(value) : parameterText(value);
  });
  return (value) =>
    isJson(base) && hasMethod(value, "toPostgres") ? encodeBase(value) : encode(value);
}

/**
 * The value's own text, if that is the document: the result of `JSON.stringify`, or the digits of a decimal class. A
 * string such as `"123"` stays a string, except in an array, whose elements are also read as JSON texts.
 */
function documentText(value: unknown, isElement: boolean): string | null | undefined {
  if (Array.isArray(value)) return undefined;
  if (ArrayBuffer.isView(value) && !bytesIn(value)) return undefined;
  if (typeof value === "string" && !isElement && JSON_SCALAR.test(value)) return undefined;
  const text = knownText(value);
  try {
    if (riskOfUnknownType(value) !== "none") JSON.parse(text ?? "");
    return text;
  } catch {
    return undefined;
  }
}
