/**
 * The error of a public method that was called without its object. Each method tests `this` itself, because a wrapper
 * would add a call to every query, and binding an allocation for each method to every session. A method that only uses
 * another member tests for that member, so it also works on an application's wrapper.
 *
 * @module
 */

import { UsageError } from "../errors.ts";

/** Throws the error. Its stack names the method. */
export function refuseDetached(): never {
  throw new UsageError(
    "A method was called without its object, as after `const { query } = db`. " +
      "Write db.query(…), or pass (...args) => db.query(...args)",
  );
}
