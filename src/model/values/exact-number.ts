/**
 * A JSON number that a double would change.
 *
 * @module
 */

/**
 * Identifies a copy that has lost its class, such as a structured clone, whatever its keys are called. Nothing parsed from
 * JSON can hold a bigint, and `JSON.stringify` refuses the copy instead of writing it as an object. It spells "holdfast".
 */
const MARK = 0x686f6c6466617374n;

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/**
 * An integer inside JSON that a JavaScript number would change, such as a 64-bit id. As a parameter, in a document and in
 * `JSON.stringify` it is that number. `String()`, `BigInt()` and `Number()` convert it, and operators take it as a `BigInt`.
 */
export class ExactNumber {
  /** The number as JSON writes it. */
  readonly text: string;

  /** Throws a `SyntaxError` unless the text is a JSON number. */
  constructor(text: string) {
    if (typeof text !== "string" || !JSON_NUMBER.test(text)) {
      throw new SyntaxError("An ExactNumber takes the text of a JSON number");
    }
    this.text = text;
    Object.freeze(Object.assign(this, { mark: MARK }));
  }

  /** The digits. */
  toString(): string {
    return this.text;
  }

  /** A `BigInt`, or the text if it has a fraction or an exponent. */
  valueOf(): bigint | string {
    return /[.eE]/.test(this.text) ? this.text : BigInt(this.text);
  }

  /** Makes `JSON.stringify` write the digits as a number. */
  toJSON(): unknown {
    // Deno's declarations lack it.
    return (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(this.text);
  }

  /** The text of a parameter, also for `pg`. */
  toPostgres(): string {
    return this.text;
  }

  // `isolatedDeclarations` cannot describe computed keys.
  static {
    Object.defineProperties(this.prototype, {
      // For fingerprints, which share no code.
      [Symbol.for("holdfast.exactNumber")]: { value: true },
      [Symbol.for("nodejs.util.inspect.custom")]: {
        value(this: ExactNumber): string {
          return `ExactNumber(${this.text})`;
        },
      },
    });
  }
}

/** The number, if the object is an `ExactNumber` or a copy of one. */
export function asExactNumber(value: object): ExactNumber | undefined {
  if (value instanceof ExactNumber) return value;
  const fields: unknown[] = Object.values(value);
  if (fields.length !== 2 || !fields.includes(MARK)) return undefined;
  const text = fields.find((field) => typeof field === "string");
  return text === undefined ? undefined : new ExactNumber(text);
}

/** Replaces each `ExactNumber` and each copy of one, in place. It looks into arrays and plain objects. */
export function replaceExactNumbers<T>(
  whole: T,
  replace: (number: ExactNumber) => unknown = (number) => number,
): T {
  const root = { whole };
  // Iterative, because a value may be nested deeply, or contain itself.
  const holders = new Set<object>([root]);
  for (const holder of holders) {
    for (const key of Array.isArray(holder) ? holder.keys() : Object.keys(holder)) {
      const value: unknown = Reflect.get(holder, key);
      if (!mayHoldNumbers(value)) continue;
      const number = Array.isArray(value) ? undefined : asExactNumber(value);
      if (number === undefined) holders.add(value);
      else Reflect.set(holder, key, replace(number));
    }
  }
  return root.whole;
}

function mayHoldNumbers(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || Array.isArray(value) || value instanceof ExactNumber;
}
