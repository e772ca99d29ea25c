/**
 * The value of `sql.json()`: a parameter that is sent as JSON, whatever it holds.
 *
 * @module
 */

import { ExactNumber } from "./exact-number.ts";

/** Two copies of the package share it, and nothing parsed from JSON can have it. */
const JSON_VALUE: symbol = Symbol.for("holdfast.json");

/** A parameter that is sent as JSON. `sql.json()` makes it. */
export class JsonValue {
  /** The JSON that is sent. */
  readonly text: string;

  /** @internal */
  constructor(text: string) {
    this.text = text;
    Object.freeze(Object.defineProperty(this, JSON_VALUE, { value: true }));
  }

  /** The JSON, for drivers that follow the convention of `pg`. */
  toPostgres(): string {
    return this.text;
  }

  /** Inside another document it stands for its value. */
  toJSON(): unknown {
    return JSON.parse(this.text, (_, value: unknown, context?: { readonly source?: string }) => {
      const source = typeof value === "number" ? context?.source : undefined;
      return source === undefined || source === String(value)
        ? value
        : new ExactNumber(source).toJSON();
    });
  }
}

/** Whether `sql.json()` has made the value. */
export function isJsonValue(value: unknown): value is JsonValue {
  return typeof value === "object" && value !== null && JSON_VALUE in value;
}
