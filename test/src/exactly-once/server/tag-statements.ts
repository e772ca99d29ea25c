/** Statements that are sent with another text than their fingerprints are made of. */

import type { SqlFragment, SqlTag } from "../../../../src/statement/sql-tag.ts";

/** @param tag makes the statement itself; `sql` makes its parts */
export function tagStatements<T>(
  tag: (strings: TemplateStringsArray, ...values: readonly unknown[]) => T,
  sql: SqlTag,
): Record<string, () => T> {
  const update = (condition: SqlFragment) => () =>
    tag`update notes set body_text = 'x' where id = ${1} and ${condition}`;
  const either = [sql`id = ${1}`, sql`id = ${2}`];
  return {
    "a backslash": () =>
      tag`update notes set body_text = regexp_replace(body_text, '\s+\\.', ${"-"})`,
    "a nested backslash and a comment": update(sql`/* why */ body_text ~ '\d'`),
    "a join with OR": update(sql.join(either, sql` or `)),
    "a join with AND": update(sql.join([sql`true or false`, ...either], sql` and not `)),
    "a null in notIn": update(sql`id ${sql.notIn([2, null])}`),
    "only a null in notIn": update(sql`id ${sql.notIn([null])}`),
    "only a null in in": update(sql`id ${sql.in([null])}`),
    "a key that columnCase renames": () =>
      tag`update notes set ${sql.update({ bodyText: "x" })} where true and ${
        sql.join(either, sql` or `)
      }`,
  };
}
