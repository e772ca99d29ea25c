/**
 * The error of a statement that follows a commit in the same unit of work, such as a `COMMIT` in a migration.
 *
 * @module
 */

import { AmbiguousWriteError, type HoldfastError } from "../../../mod.ts";
import { TEMPORARY } from "../../../src/model/error.ts";
import { detailsOfError } from "../../../src/outcomes/error-details.ts";

/** A class that asks for another try is replaced. Any other is kept, with fields such as `constraint`. */
export function afterCommit(error: HoldfastError, explanation: string): HoldfastError {
  const message = `${error.message.replace(/\.$/, "")}. ${explanation}`;
  if (!TEMPORARY.includes(error.code)) {
    return Object.assign(error, { message, executed: "unknown" });
  }
  const { endpoint, attempts, kind, cause } = error;
  return new AmbiguousWriteError(message, {
    endpoint,
    attempts,
    kind,
    cause,
    ...detailsOfError(error),
  });
}
