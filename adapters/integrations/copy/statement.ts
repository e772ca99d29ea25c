/**
 * Recognises `COPY … FROM STDIN` and `COPY … TO STDOUT` statements.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import { readSql, type Sql } from "../../../src/options/statement.ts";
import { type Plan, planFor } from "../../../src/statement/statement-cache.ts";
import type { TransferHost } from "../../../src/streaming/host.ts";
import { copyDirections } from "../../../src/statement/intent/copy.ts";

/** Where the data of a COPY comes from, or goes to. */
export type Direction = "from stdin" | "to stdout";

/** Returns the direction of a single COPY from or to the client, or `undefined` for any other text. */
export function directionOf({ text, classification }: Plan): Direction | undefined {
  if (classification.queryType !== "copy" || classification.statements !== 1) return undefined;
  const [found] = copyDirections(text);
  return found === "from stdin" || found === "to stdout" ? found : undefined;
}

/**
 * Returns the statement's text and classification. Throws a `UsageError` unless the statement is a COPY in the given
 * direction, without parameters.
 */
export function planOfCopy(
  { owner: { client }, sender }: TransferHost,
  statement: Sql,
  direction: Direction,
): Plan {
  const { text, params } = readSql(sender, statement, undefined);
  if (params.length > 0) {
    throw new UsageError(
      "PostgreSQL takes no parameters in a COPY. Use db.stream(), or give the value as a setting of the session " +
        "and read it with current_setting()",
    );
  }
  const plan = planFor(client.plans, text, client.dialect);
  if (directionOf(plan) === direction) return plan;
  const name = direction === "to stdout" ? "copyTo" : "copyFrom";
  throw new UsageError(`${name}() takes one statement of the form "copy ... ${direction}"`);
}
