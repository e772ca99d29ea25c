/** What is stored with a key does not depend on the backslashes, parentheses and nulls that rendering adds or drops. */

import { beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { copyFrom, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import {
  type Holdfast,
  lazySql,
  sql,
  type SqlFragment,
  type Transaction,
} from "../../../../mod.ts";
import { readDigests } from "../../../../src/exactly-once/rules/digests-v1.ts";
import { startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { tagStatements } from "./tag-statements.ts";

/** Stored by c6cce793. If one differs, stored keys are refused as reused. */
const STORED: Record<string, readonly [fingerprint: string, firstStatement: string]> = {
  "a backslash": ["3003fa02dd49b1086782e78e29c83b80", "32331fbab5a090ae"],
  "a nested backslash and a comment": ["368423ccb81cf125f4e39dddc8fc4a3b", "e2e00ca3afe1e66c"],
  "a join with OR": ["ed74827ed0aa6aa4d4e8790ff6360e5e", "a22d6a300ba158a7"],
  "a join with AND": ["c6dd815ec8bef87c2b11bd7b5e8e0af0", "697a2e3f8eb3e052"],
  "a null in notIn": ["e413395039ee6013407e21f80a59ed3f", "48e1cf144afb3873"],
  "only a null in notIn": ["b5459d6155619479ec53de772b810434", "48e1cf144afb3873"],
  "only a null in in": ["04b3a8f784601061267313a6bb2714b6", "f9942e95adc212fa"],
  "a key that columnCase renames": ["eacc3023f7c924228aa63a5c9cee4b84", "1763915bce8f9034"],
};

describe.skipIf(whyNoCluster())("a statement of the tag", () => {
  let db: Holdfast;
  beforeAll(async () => {
    const cluster = await startCluster({ replicas: 0 });
    db = connect(cluster.primary.url(), { columnCase: "snake" });
    await db.execute("create table notes (id int, body_text text)");
    await db.tokens.prepare();
    return () => db.close().then(() => cluster.stop());
  }, 60_000);

  async function storedBy(write: (key: { idempotencyKey: string }) => Promise<unknown>) {
    const idempotencyKey = crypto.randomUUID();
    await write({ idempotencyKey });
    const { rows } = await db.sql<{ print: string; outcome: string }>`
      select print, outcome from holdfast_token where id = ${idempotencyKey}`;
    return { print: rows[0]?.print, ...readDigests(rows[0]?.outcome) };
  }

  describe.each(Object.entries(STORED))("with %s", (name, [print, firstStatement]) => {
    const fragment = () => tagStatements(sql, sql)[name]?.() ?? sql.empty;

    test("keeps its fingerprint", async () => {
      expect(await storedBy((key) => db.execute(fragment(), [], key))).toMatchObject({ print });
    });

    test.each<[string, (tx: Transaction) => unknown]>([
      ["tx.query", (tx) => tx.query(fragment())],
      ["tx.query with options", (tx) => tx.query(fragment(), [], { rowMode: "array" })],
      ["tx.sql", (tx) => tagStatements(tx.sql.bind(tx), sql)[name]?.()],
      ["lazySql", (tx) => tagStatements(lazySql(tx), sql)[name]?.()],
    ])("keeps its digest as the first statement, by %s", async (_, run) => {
      const stored = await storedBy((key) => db.transaction(async (tx) => void await run(tx), key));
      expect(stored).toMatchObject({ firstStatement });
    });
  });

  test.each<[string, (tx: Transaction, pattern: SqlFragment) => Promise<unknown>]>([
    ["a stream", (tx, pattern) => Array.fromAsync(tx.stream(sql`select ${pattern}`))],
    [
      "copyTo",
      (tx, pattern) => Array.fromAsync(copyTo(tx, sql`copy (select ${pattern}) to stdout`)),
    ],
    ["copyFrom", (tx, pattern) => copyFrom(tx, sql`copy notes from stdin (null ${pattern})`, "")],
  ])("the digest of %s is of the text without the backslash", async (_, run) => {
    const digestWith = async (pattern: SqlFragment) =>
      (await storedBy((key) => db.transaction(async (tx) => void await run(tx, pattern), key)))
        .firstStatement;
    expect(await digestWith(sql`'\N'`)).toBe(await digestWith(sql`'N'`));
  });
});
