/**
 * Parameters as postgres.js writes them. holdfast's driver does the same for most values (docs/reference/types.md, "Parameters").
 * For the others it is given a format.
 *
 * @module
 */

import { isHoldfastError, UsageError } from "../../../../mod.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import type { ValueFormat } from "../../../../src/model/result.ts";
import { flawless, flawOf, LONE_SURROGATE } from "../../../../src/model/values/parameter-rule.ts";
import { MAX_PARAMS } from "../../../../src/statement/tag/fragment.ts";
import { MAX_DIMENSIONS, writeArray } from "../../../shared/postgres/types/arrays.ts";
import { BUILT_IN, dateCodecs, isDocumentText } from "../../../shared/postgres/types/codecs.ts";
import { isDate } from "../../../shared/postgres/types/is-date.ts";
import {
  BOOL,
  DATE_TYPES,
  delimiterOf,
  ELEMENT_TYPES,
  isJson,
  JSON_TYPE,
  JSONB,
  STRING_TYPES,
  TEXT,
  TIMESTAMP,
  TIMESTAMPTZ,
} from "../../../shared/postgres/types/type-oids.ts";
import { type TimeZone, timeZoneOf } from "../../../shared/postgres/types/time-zone.ts";
import { typeHint, unwrapped } from "../../../shared/postgres/types/typed-value.ts";
import { hexOf, parameterText } from "../../../shared/postgres/types/value-text.ts";
import type { Config } from "./config.ts";
import { ownFor, serialized } from "./converters.ts";
import { refusal } from "./errors.ts";
import { NoStatement } from "./fragments.ts";
import { TimeWithOffset } from "./time-with-offset.ts";

/** A value with its type, in the shape that the driver knows from postgres.js. */
export class Typed extends NoStatement {
  readonly value: unknown;
  readonly type: number | undefined;
  /** Says that `type` is that of the elements. */
  readonly array: object | undefined;

  constructor(value: unknown, type: number | undefined, array?: object) {
    super();
    this.value = value;
    this.type = type;
    this.array = array;
  }
}

/** `sql.array()` */
export function arrayOf(...given: unknown[]): Typed {
  const [list, type] = (Array.isArray(given[0]) ? given : [given]) as [unknown[], number?];
  let first: unknown = list;
  while (Array.isArray(first)) first = first[0];
  return new Typed(list, type || (list.length > 0 ? typeHint(first) || TEXT : 0), {});
}

function undefinedValue(): Error {
  return refusal(
    "UNDEFINED_VALUE",
    "Undefined values are not allowed",
    ": pass null, or set transform: { undefined: null }",
  );
}

/** What PostgreSQL reads as a boolean. postgres.js sends false for all but `true` itself. */
const TRUE_TEXT = /^\s*(?:t|tr|tru|true|y|ye|yes|on|1)\s*$/i,
  FALSE_TEXT = /^(?:f|false|n|no|off|0|)$/i;

/** The values of one statement. */
export class StatementValues implements ValueFormat {
  readonly values: readonly unknown[];
  #refusal: unknown;
  readonly #config: Config;
  readonly #convertsTimes: boolean;
  /** Those that the program has set, for any type. */
  readonly #serializers: readonly Config["serializers"][number][];

  constructor(given: readonly unknown[], config: Config) {
    if (given.length > MAX_PARAMS) {
      throw refusal(
        "MAX_PARAMETERS_EXCEEDED",
        `A statement takes at most ${MAX_PARAMS} parameters`,
      );
    }
    this.#config = config;
    this.#serializers = [...new Set(Object.values(config.serializers))];
    this.#convertsTimes = !ownFor(config.serializers, TIMESTAMP) &&
      !config.customTypes.has(TIMESTAMP);
    this.values = [...given].map((one) => {
      const value = this.#withFallback(one instanceof Typed ? one.value : one);
      // `transform.undefined` does not apply to `sql.json(undefined)`.
      if ((one instanceof Typed ? one.value : value) === undefined) {
        throw undefinedValue();
      }
      if (one instanceof Typed) return new Typed(value, one.type, one.array);
      // The program's serializer decides its zone, so the driver must not convert it.
      if (isDate(value) && ownFor(config.serializers, TIMESTAMPTZ)) {
        return new Typed(value, TIMESTAMPTZ);
      }
      const time = this.#convertsTimes && TimeWithOffset.of(value);
      if (time) return time;
      // The driver would send it as a text before it knows the type, or refuse it.
      const isWrapped = dependsOnType(value) || this.#mayBeSerialized(value) ||
        flawOf(value) === LONE_SURROGATE;
      return isWrapped ? new Typed(value, 0) : value;
    });
  }

  /** Whether the driver might write a value in another way. Without a format it reads results faster. */
  get needsFormat(): boolean {
    return this.#serializers.length > 0 ||
      this.values.some((value) =>
        typeof value === "object" && value !== null && !isDate(value) &&
        !(value instanceof TimeWithOffset)
      );
  }

  /** As under Drizzle 0.45. Such a statement can stay prepared, which saves a round trip. */
  get keepsJsonTexts(): boolean {
    const { serializers } = this.#config;
    return Object.hasOwn(serializers, JSON_TYPE) && Object.hasOwn(serializers, JSONB) &&
      !this.values.some((one) => this.#mayBeSerialized(unwrapped(one)));
  }

  encode(
    given: unknown,
    type: number,
    declared: number = type,
    timeZone?: string,
  ): string | undefined {
    const { serializers } = this.#config, value = unwrapped(given);
    const serialize = ownFor(serializers, declared) ?? ownFor(serializers, type);
    try {
      return serialize && value !== null
        ? serialized(serialize, value, type)
        : this.#textOf(given, type, timeZoneOf(timeZone));
    } catch (error) {
      throw this.#refusal = error;
    }
  }

  /** What `encode` has thrown, if that is why the statement has failed. The driver reports it without its code and values. */
  refusalBehind(error: unknown): unknown {
    return isHoldfastError(error) && error.code === "QUERY" && !error.sqlState
      ? this.#refusal
      : undefined;
  }

  #textOf(given: unknown, type: number, zone: TimeZone): string | undefined {
    const value = unwrapped(given);
    const { customTypes } = this.#config, element = ELEMENT_TYPES.get(type);
    if (value === null || customTypes.has(type)) return undefined;
    if (Array.isArray(value) && element !== undefined) return this.#arrayText(value, element, zone);
    // A plain string may be a `Date` that the client's option `timestamp` has converted.
    return typeof given === "string" || isDate(given) ? undefined : textFor(value, type, zone);
  }

  #arrayText(list: readonly unknown[], element: number, zone: TimeZone): string | undefined {
    const items = list.flat(MAX_DIMENSIONS);
    if (items.includes(undefined)) throw undefinedValue();
    const own = ownFor(this.#config.serializers, element);
    const hasRule = own !== undefined || element === BOOL || DATE_TYPES.includes(element) ||
      isJson(element) && items.some(isDocumentText);
    const hasObjects = items.some((one) =>
      one instanceof Typed || STRING_TYPES.includes(element) && typeof one === "object"
    );
    if (!hasRule && !hasObjects) return undefined;
    const { serialize } = this.#config.customTypes.get(element) ?? {};
    const { encode } =
      new Map([...BUILT_IN, ...dateCodecs({ parameterZone: zone })]).get(element) ?? {};
    const textOf = (value: unknown): string | null => {
      if (own) return serialized(own, value, element);
      if (serialize) return String(serialize(value));
      return textFor(value, element, zone) ?? (encode ?? parameterText)(value);
    };
    return writeArray(list, (one) => textOf(unwrapped(one)), delimiterOf(element));
  }

  /** Whether the text of a string or a number depends on which serializer its type has. With Drizzle's it does not. */
  #mayBeSerialized(value: unknown): boolean {
    return (typeof value === "string" || typeof value === "number") &&
      this.#serializers.some((serialize) => serialize && quietly(() => serialize(value)) !== value);
  }

  /** Applies `transform.undefined`, also in a list. */
  #withFallback(value: unknown): unknown {
    const fallback: unknown = this.#config.options.transform?.undefined;
    if (value === undefined) return fallback;
    return Array.isArray(value) && fallback !== undefined
      ? value.map((one) => this.#withFallback(one))
      : value;
  }
}

function dependsOnType(value: unknown): boolean {
  return typeof value === "string" ? TRUE_TEXT.test(value) || isDocumentText(value) : value === 1;
}

/** `undefined`: the driver writes the same, or postgres.js would fail. */
function textFor(value: unknown, type: number, zone: TimeZone): string | undefined {
  if (DATE_TYPES.includes(type)) return TimeWithOffset.of(value)?.textFor(type, zone);
  // The driver would refuse the text of a document.
  if (isJson(type) && typeof value === "string") return JSON.stringify(value);
  if (type === BOOL && typeof value !== "boolean") {
    if (FALSE_TEXT.test(String(value))) return "f";
    throw new UsageError(
      "A parameter for a boolean is none, and postgres.js would send false. Pass true or false",
    );
  }
  if (!STRING_TYPES.includes(type) || typeof value !== "object" || value === null) return undefined;
  // oxlint-disable-next-line typescript/no-base-to-string -- that is refused below
  const text = value instanceof Uint8Array ? hexOf(value) : String(value);
  if (!/\[object \w+\]/.test(text)) return flawless(text);
  throw new UsageError(
    "A parameter for a text is an object, and postgres.js would send [object Object]. Use JSON.stringify() or sql.json()",
  );
}
