/**
 * Parameters as postgres.js writes them. holdfast's driver does the same for most values (docs/reference/types.md, "Parameters").
 * For the others it is given a format.
 *
 * @module
 */

import { isHoldfastError } from "../../../../../mod.ts";
import { quietly } from "../../../../../src/model/quietly.ts";
import type { ValueFormat } from "../../../../../src/model/result.ts";
import { flawOf, LONE_SURROGATE } from "../../../../../src/model/values/parameter-rule.ts";
import { MAX_PARAMS } from "../../../../../src/statement/tag/fragment.ts";
import { MAX_DIMENSIONS, writeArray } from "../../../../shared/postgres/types/arrays.ts";
import { BUILT_IN, dateCodecs, isDocumentText } from "../../../../shared/postgres/types/codecs.ts";
import { isDate } from "../../../../shared/postgres/types/is-date.ts";
import {
  DATE_TYPES,
  delimiterOf,
  ELEMENT_TYPES,
  isJson,
  isUserDefinedType,
  JSON_TYPE,
  JSONB,
  STRING_TYPES,
  TEXT,
  TIMESTAMP,
  TIMESTAMPTZ,
} from "../../../../shared/postgres/types/type-oids.ts";
import { type TimeZone, timeZoneOf } from "../../../../shared/postgres/types/time-zone.ts";
import { typeHint, unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import { parameterText } from "../../../../shared/postgres/types/value-text.ts";
import type { Config } from "../options/config.ts";
import { ownFor, serialized } from "./converters.ts";
import { refusal } from "../errors.ts";
import { isTypeName } from "./named-types.ts";
import { temporalType } from "./temporal.ts";
import { TimeWithOffset } from "./time-with-offset.ts";
import { Typed } from "./typed.ts";
import { textFor } from "./value-texts.ts";

/** `sql.array()` */
export function arrayOf(...given: unknown[]): Typed {
  const [list, type] = (Array.isArray(given[0]) ? given : [given]) as [unknown[], number?];
  return new Typed(list, type || (list.length > 0 ? elementType(list) || TEXT : 0), {});
}

/** The type of a list's first value; 0: it has none. */
function elementType(list: readonly unknown[]): number | string {
  let first: unknown = list;
  while (Array.isArray(first)) first = first[0];
  return temporalType(first) ?? typeHint(first);
}

function undefinedValue(): Error {
  return refusal(
    "UNDEFINED_VALUE",
    "Undefined values are not allowed",
    ": pass null, or set transform: { undefined: null }",
  );
}

/** The pseudo-type of a literal. The server infers the type, and the value is that type's text. */
const UNKNOWN = 705;

class Literal extends Typed {}

/** The values of one statement. */
export class StatementValues implements ValueFormat {
  #values: readonly unknown[];
  /** The given values, while the types that are given by name are not known. */
  #unresolved: readonly unknown[] | undefined;
  #refusal: unknown;
  readonly #config: Config;
  /** Those that the program has set, for any type. */
  #serializers: readonly Config["serializers"][number][] = [];

  constructor(given: readonly unknown[], config: Config) {
    if (given.length > MAX_PARAMS) {
      throw refusal(
        "MAX_PARAMETERS_EXCEEDED",
        `A statement takes at most ${MAX_PARAMS} parameters`,
      );
    }
    this.#config = config;
    this.#values = this.#forDriver(given);
    if (config.namedTypes?.areKnown === false) this.#unresolved = [...given];
  }

  /** Read it when the statement is sent: the lookup of types comes after the constructor. */
  get values(): readonly unknown[] {
    if (this.#unresolved && this.#config.namedTypes?.areKnown) {
      this.#values = this.#forDriver(this.#unresolved);
      this.#unresolved = undefined;
    }
    return this.#values;
  }

  /** Whether the driver might write a value in another way. Without a format it reads results faster. */
  get needsFormat(): boolean {
    const { values } = this;
    return this.#serializers.length > 0 || this.#config.customTypes.has(TEXT) ||
      values.some((value) =>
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
    const { serializers, customTypes } = this.#config, value = unwrapped(given);
    const serialize = ownFor(serializers, declared) ?? ownFor(serializers, type);
    if (given instanceof Literal) return String(value);
    try {
      if (value === null) return undefined;
      if (serialize) return serialized(serialize, value, type);
      // The driver would call it too, but report its error in other words.
      const custom = customTypes.get(declared)?.serialize;
      return custom ? String(custom(value)) : this.#textOf(given, type, timeZoneOf(timeZone));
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

  #forDriver(given: readonly unknown[]): unknown[] {
    const { serializers, customTypes, infers } = this.#config;
    this.#serializers = [...new Set(Object.values(serializers))];
    const convertsTimes = infers && !ownFor(serializers, TIMESTAMP) && !customTypes.has(TIMESTAMP);
    return [...given].map((one) => {
      const value = this.#withFallback(one instanceof Typed ? one.value : one);
      // `transform.undefined` does not apply to `sql.json(undefined)`.
      if ((one instanceof Typed ? one.value : value) === undefined) {
        throw undefinedValue();
      }
      if (one instanceof Typed) return this.#resolved(one, value);
      const type = typeof value === "object" || !infers ? this.#declaredType(value) : undefined;
      if (type !== undefined) return new Typed(value, type);
      const time = convertsTimes && TimeWithOffset.of(value);
      if (time) return time;
      // The driver would send it as a text before it knows the type, or refuse it.
      const isWrapped = isDocumentText(value) || this.#mayBeSerialized(value) ||
        flawOf(value) === LONE_SURROGATE;
      return isWrapped ? new Typed(value, 0) : value;
    });
  }

  /** `undefined`: the driver chooses. */
  #declaredType(value: unknown): number | undefined {
    const { serializers, infers, options } = this.#config;
    if (!infers) return typeHint(value) === 0 ? undefined : 0;
    if (isDate(value)) {
      // The program's serializer decides its zone, so the driver must not convert it. An invalid one has to reach `encode`.
      const isTyped = ownFor(serializers, TIMESTAMPTZ) || Number.isNaN(value.getTime());
      return isTyped ? TIMESTAMPTZ : undefined;
    }
    // Without the option, Temporal's values and lists have no type, and so suit JSON and a custom type too.
    if (options.infer !== true) return undefined;
    if (!Array.isArray(value)) return temporalType(value);
    const element = elementType(value);
    const isBuiltIn = typeof element === "number" && element > 0 && !isUserDefinedType(element);
    return isBuiltIn ? typeHint(new Typed(value, element, {})) : undefined;
  }

  /** A name that the option `types` does not have leaves the type to the server, as in postgres.js. */
  #resolved(one: Typed, value: unknown): Typed {
    const { type, array } = one;
    if (type === UNKNOWN && typeof value === "string") return new Literal(value, 0);
    if (!isTypeName(type)) return one.with(value, type as number | undefined, array);
    const found = this.#config.namedTypes?.find(type);
    return one.with(value, (array ? found?.array : found?.type) ?? 0, undefined);
  }

  #textOf(given: unknown, type: number, zone: TimeZone): string | undefined {
    const value = unwrapped(given);
    const { customTypes } = this.#config, element = ELEMENT_TYPES.get(type);
    if (customTypes.has(type)) return undefined;
    if (Array.isArray(value) && element !== undefined) return this.#arrayText(value, element, zone);
    // A plain string may be a `Date` that the client's option `timestamp` has converted.
    if (typeof given === "string" || isDate(given)) return undefined;
    return textFor(given, type, zone, this.#config);
  }

  #arrayText(list: readonly unknown[], element: number, zone: TimeZone): string | undefined {
    const items = list.flat(MAX_DIMENSIONS);
    if (items.includes(undefined)) throw undefinedValue();
    const own = ownFor(this.#config.serializers, element);
    const hasRule = own !== undefined || DATE_TYPES.includes(element) ||
      isJson(element) && (items.some(isDocumentText) || this.#config.toJsonKey !== undefined);
    const hasObjects = items.some((one) =>
      typeof one === "object" &&
      (one instanceof Typed || STRING_TYPES.includes(element) || temporalType(one) !== undefined)
    );
    if (!hasRule && !hasObjects) return undefined;
    const { serialize } = this.#config.customTypes.get(element) ?? {};
    const { encode } =
      new Map([...BUILT_IN, ...dateCodecs({ parameterZone: zone })]).get(element) ?? {};
    const textOf = (value: unknown): string | null => {
      if (own) return serialized(own, value, element);
      if (serialize) return String(serialize(value));
      return textFor(value, element, zone, this.#config) ?? (encode ?? parameterText)(value);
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
      ? Array.from(value, (one) => this.#withFallback(one))
      : value;
  }
}
