/** A query has a connection for itself alone: a transaction that it leaves open is undone, whatever it reported. */

import { describe, expect, test } from "vitest";
import { UsageError } from "../../../src/errors.ts";
import { caught, errorOf, soloStage } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe("a query", () => {
  test.each([
    "begin",
    "commit",
    "rollback and chain",
    "commit; begin",
    `begin; ${INSERT}`,
    `${INSERT}; begin; ${INSERT}`,
    `start transaction isolation level serializable; ${INSERT}; select 1`,
    `begin; ${INSERT}; commit and chain; ${INSERT}`,
    `begin; savepoint a; ${INSERT}; rollback to a`,
    `begin; ${INSERT}; rollback work to savepoint a`,
    `begin; ${INSERT}; commit; begin; ${INSERT}`,
    `/* x */ BEGIN WORK; ${INSERT} -- ; commit`,
    `begin; insert into t values ('; commit')`,
  ])("that would leave a transaction open, or end another's, is not sent: %s", async (text) => {
    const s = soloStage();
    for (const call of [s.db.query(text), s.db.execute(text)]) {
      const error = await caught(call);
      expect(error).toBeInstanceOf(UsageError);
      expect(error.message).toMatch(/cannot be begun or ended by a query.*use transaction\(/);
    }
    expect(s.a.statements).toEqual([]);
  });

  test.each([
    `begin; ${INSERT}; commit;`,
    "begin; commit",
    `begin; ${INSERT}; commit and no chain`,
    `begin; ${INSERT}; commit and chain; ${INSERT}; end`,
    `begin; savepoint a; ${INSERT}; rollback to a; ${INSERT}; abort`,
    `begin; ${INSERT}; prepare transaction 'x'`,
    `commit prepared 'x'`,
    `${INSERT}; commit; ${INSERT}`,
    `set constraints all deferred; ${INSERT}; ${INSERT}`,
    "create function f() returns int begin atomic select 1; end; select 1",
    `do 'begin perform 1; end'; ${INSERT}`,
  ])("that leaves no transaction open runs: %s", async (text) => {
    const s = soloStage();
    await s.clock.runUntil(s.db.execute(text));
    expect(s.a.statements).toContain(text);
  });

  test.each([
    ["set constraints all deferred", "SET CONSTRAINTS"],
    ["set transaction read only", "SET TRANSACTION"],
    ["savepoint a", "SAVEPOINT"],
    ["rollback to a", "ROLLBACK TO"],
  ])("that needs an enclosing transaction is rejected with the reason: %s", async (text, name) => {
    const error = await caught(soloStage().db.query(text));
    expect(error).toBeInstanceOf(UsageError);
    expect(error.message).toMatch(new RegExp(`^${name} needs a transaction`));
  });
});

describe("a statement of a transaction", () => {
  test.each(["end", "begin work", `${INSERT}; commit`, "rollback; begin", "commit and chain"])(
    "is rejected if it begins or ends a transaction: %s",
    async (text) => {
      const s = soloStage();
      const error = await errorOf(s, s.db.transaction((tx) => tx.query(text)));
      expect(error).toBeInstanceOf(UsageError);
      expect(s.a.statements).not.toContain(text);
    },
  );

  test.each([
    "savepoint a",
    "rollback to savepoint a",
    "set constraints all deferred",
    `savepoint a; ${INSERT}; release savepoint a`,
    `set constraints all deferred; ${INSERT}`,
  ])("runs if it stays within the transaction: %s", async (text) => {
    const s = soloStage();
    await s.clock.runUntil(s.db.transaction((tx) => tx.query(text)));
    expect(s.a.statements).toContain(text);
  });
});
