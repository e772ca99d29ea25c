/**
 * The values of a template that carry a type, or say how they are written for a text.
 *
 * @module
 */

import { refusal } from "../errors.ts";

/** Fails if it is awaited, as `await sql("select …")` is whose tag was forgotten. */
export class NoStatement {
  // oxlint-disable-next-line unicorn/no-thenable -- see above
  then(): never {
    throw refusal("NOT_TAGGED_CALL", "This is no statement: write sql`…`, or sql.unsafe(text)");
  }

  catch(): never {
    return this.then();
  }

  finally(): never {
    return this.then();
  }
}

/** A value with its type, in the shape that the driver knows from postgres.js. */
export class Typed extends NoStatement {
  readonly value: unknown;
  /** An OID, or a name that becomes one before the statement is sent. */
  readonly type: number | string | undefined;
  /** Says that `type` is that of the elements. */
  readonly array: object | undefined;

  constructor(value: unknown, type: Typed["type"], array?: object) {
    super();
    this.value = value;
    this.type = type;
    this.array = array;
  }

  with(value: unknown, type: number | undefined, array: object | undefined): Typed {
    return new (this.constructor as typeof Typed)(value, type, array);
  }
}

/** A list in the rows of `from (values …)`. The server takes it for a text, which the statement then casts to an array. */
export class ArrayToCast extends Typed {}

/** An object in a list, which postgres.js 3 takes for one value and 4 for a row. No text is right for both. */
export class ValueOrRow extends Typed {}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Reflect.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype;
}
