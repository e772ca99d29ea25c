/**
 * Recognises `COPY … FROM STDIN` and `COPY … TO STDOUT` statements.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import { readSql, type Sql } from "../../../src/options/statement.ts";
import { type Plan, planFor } from "../../../src/statement/statement-cache.ts";
import type { TransferHost } from "../../../src/streaming/host.ts";
import { tokenize } from "../../../src/statement/lexer.ts";
import { contentOf } from "../../../src/statement/literals.ts";
import { isWord } from "../../../src/statement/span.ts";
import type { SqlFragment } from "../../../src/statement/tag/fragment.ts";
import { copyDirections } from "../../../src/statement/intent/copy.ts";

/** Where the data of a COPY comes from, or goes to. */
export type Direction = "from stdin" | "to stdout";

const directions = new WeakMap<Plan, string | undefined>();

/** Returns the direction of a single COPY from or to the client, or `undefined` for any other text. */
export function directionOf(plan: Plan): Direction | undefined {
  const { text, classification } = plan;
  if (classification.queryType !== "copy" || classification.statements !== 1) return undefined;
  if (!directions.has(plan)) directions.set(plan, copyDirections(text)[0]);
  const found = directions.get(plan);
  return found === "from stdin" || found === "to stdout" ? found : undefined;
}

/**
 * Returns the statement's text and classification, and the fragment that it was made of. Throws a `UsageError` unless the statement is a COPY in the given
 * direction, without parameters.
 */
export function planOfCopy(
  { owner: { client }, sender }: TransferHost,
  statement: Sql,
  direction: Direction,
): { readonly plan: Plan; readonly fragment: SqlFragment | undefined } {
  const { text, params, fragment } = readSql(sender, statement, undefined);
  if (params.length > 0) {
    throw new UsageError(
      "PostgreSQL takes no parameters in a COPY. Use db.stream(), or give the value as a setting of the session " +
        "and read it with current_setting()",
    );
  }
  const plan = planFor(client.plans, text, client.dialect);
  if (directionOf(plan) === direction) return { plan, fragment };
  const name = direction === "to stdout" ? "copyTo" : "copyFrom";
  throw new UsageError(`${name}() takes one statement of the form "copy ... ${direction}"`);
}

/** How the server reads the data of a COPY. */
export interface DataFormat {
  readonly isBinary: boolean;
  /** As PostgreSQL compares such names: only letters and digits, in lower case. */
  readonly encoding: string;
}

/** Reads the options of a `COPY … FROM STDIN`, in parentheses or in the syntax without them. */
export function formatOf(text: string): DataFormat {
  const { tokens } = tokenize(text, "postgres");
  const from = tokens.findIndex((token) => isWord(token, "from"));
  const where = tokens.findIndex((token) => isWord(token, "where"));
  const options = tokens.slice(from, where < 0 ? undefined : where);
  const valueOf = (name: string): string | undefined => {
    // In a list of columns, a comma or a parenthesis follows the name.
    const value = options.find((token, at) =>
      options[at - 1]?.text === name && token.kind !== "punctuation"
    );
    return value?.kind === "string" ? contentOf(text.slice(value.start, value.end)) : value?.text;
  };
  const hasKeyword = [tokens[1], ...options].some((token) => isWord(token, "binary"));
  return {
    isBinary: hasKeyword || valueOf("format") === "binary",
    encoding: (valueOf("encoding") ?? "utf8").toLowerCase().replaceAll(/[^a-z\d]/g, ""),
  };
}
