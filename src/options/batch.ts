/**
 * The statements of a batch, and the types of their results.
 *
 * @module
 */

import { OptionError } from "../errors.ts";
import type { GivenStatement } from "../exactly-once/rules/fingerprint-v1.ts";
import type { Result } from "../model/result.ts";
import { kindOf, show } from "../ports/inspector.ts";
import type { TypedFragment } from "../statement/sql-tag.ts";
import type { SessionOwner } from "../sessions/state.ts";
import { BATCH_KEYS, QUERY_KEYS, SESSION_KEYS } from "./generated/keys.ts";
import { readSql, type Sql } from "./statement.ts";

/**
 * A statement of a batch: a text without parameters, a fragment made by the `sql` tag, or a text with its
 * parameters.
 */
export type BatchStatement = Sql | {
  readonly text: string;
  readonly params?: readonly unknown[];
};

/** The statements of a batch. A promise is that of a `db.sql`, which then does not run alone. */
export type BatchStatements = readonly (BatchStatement | Promise<Result<unknown>>)[];

/** The row type that a statement declares with `sql<User>`; `never` if it declares none. */
export type DeclaredRow<Statement> = Statement extends TypedFragment<infer R>
  ? unknown extends R ? never : R
  : never;

// Programs assign other results to the variable that holds those of texts, `db.sql<User>` or `lazySql`. With a tuple for
// such lists, they would no longer compile.
/** The results of a batch. If a statement declares its row type with the imported `sql<User>`, they are a tuple. */
export type BatchResults<List extends BatchStatements> = [DeclaredRow<List[number]>] extends [never]
  ? Result[]
  : {
    -readonly [At in keyof List]: [DeclaredRow<List[At]>] extends [never] ? Result
      : Result<DeclaredRow<List[At]>>;
  };

/** A batch is held in memory with its results, which take some hundred megabytes at this length (our choice). */
export const MAX_STATEMENTS = 250_000;

/** Reads the statements of a batch. Throws an `OptionError`. */
export function readBatch(
  sender: SessionOwner,
  statements: BatchStatements,
): GivenStatement[] {
  const isList = Array.isArray(statements);
  if (!isList || statements.length > MAX_STATEMENTS) {
    const value = isList ? show(statements) : kindOf(statements);
    const allowed = `a list of at most ${MAX_STATEMENTS} statements (for more rows use sql.insert)`;
    throw new OptionError([{ path: "statements", value, allowed }]);
  }
  // `map` would skip a hole in the list.
  return Array.from(
    statements,
    (one: BatchStatement, index) => {
      if (!isBound(one)) return readSql(sender, one, undefined);
      for (const key in one) if (key !== "text" && key !== "params") refuseOption(one, key, index);
      return readSql(sender, one.text, one.params);
    },
  );
}

/** Other keys are the application's own, such as the name of a migration. */
function refuseOption(statement: object, key: string, index: number): void {
  const isOption = [["values"], QUERY_KEYS, BATCH_KEYS, SESSION_KEYS].some((keys) =>
    keys.includes(key)
  );
  if (!isOption || Reflect.get(statement, key) === undefined) return;
  throw new OptionError([{
    path: `statements[${index}].${key}`,
    value: "a misplaced option",
    allowed:
      "only { text, params }. Give options to the whole batch, and a role or settings to a session",
  }]);
}

function isBound(one: BatchStatement): one is Exclude<BatchStatement, Sql> {
  return typeof one === "object" && one !== null && "text" in one && typeof one.text === "string";
}
