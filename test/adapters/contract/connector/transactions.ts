/** Transactions by their statements, as `transactions/transaction.ts` sends them. */

import { check, same } from "../check.ts";
import type { ConnectorCase, ConnectorGround } from "./case.ts";
import {
  failureOf,
  LIMIT,
  needsTransactions,
  type Stage,
  terminating,
  withConnection,
  withTable,
} from "./stage.ts";

/** What others see of the table. */
async function seen({ ground }: Stage, table: string): Promise<unknown[]> {
  const other = await ground.connector.connect(LIMIT);
  const text = `select word from ${table} order by id`;
  try {
    const { rows } = await other.run<{ word: string }>(text, [], { prepare: true });
    return rows.map(({ word }) => word);
  } finally {
    await other.close();
  }
}

function inside(
  name: string,
  steps: readonly string[],
  wanted: readonly string[],
): ConnectorCase {
  return withTable(`transaction: ${name}`, async (stage, table) => {
    for (const step of steps) await stage.run(step.replace("TABLE", table));
    same(await seen(stage, table), wanted, "what others see");
    check(stage.connection.usable, "the connection is usable");
  }, needsTransactions);
}

const [A, B, C] = ["a", "b", "c"].map((word, i) =>
  `insert into TABLE values (${i}, '${word}', 1)`
) as [string, string, string];

/** The line ends after so many of these. */
const STEPS = ["begin", A, "savepoint s", B];

export const transactions: readonly ConnectorCase[] = [
  withTable(
    "readOnly: a read succeeds, and a write fails with 25006",
    async (stage, table) => {
      const { connection, run } = stage;
      const copy = { prepare: true, safety: "read", readOnly: true } as const;
      const write = `with row as (insert into ${table} values ($1, 'a', 1)) select 1 as one`;
      for (const id of [1, 2, 3]) {
        same((await connection.run("select $1::int as id", [id], copy)).rows, [{ id }], "its rows");
        same((await failureOf(connection.run(write, [id], copy))).code, "25006", "its refusal");
        await run(write, [id]);
      }
      same(await seen(stage, table), ["a", "a", "a"], "what others see");
    },
    ({ dialect }) => dialect === "mysql" ? "Vitess has no stored functions" : undefined,
  ),
  inside("committed rows are visible to other connections", ["begin", A, B, "commit"], ["a", "b"]),
  inside("rolled-back rows are discarded", ["begin", A, B, "rollback"], []),
  inside("uncommitted rows are invisible to other connections", [A, "begin", B], ["a"]),
  inside("a rollback to a savepoint undoes the writes after it", [
    "begin",
    A,
    "savepoint s",
    B,
    "rollback to savepoint s",
    C,
    "commit",
  ], ["a", "c"]),
  inside("a rollback to an inner savepoint keeps the outer one's writes", [
    "begin",
    "savepoint o",
    A,
    "savepoint i",
    B,
    "rollback to savepoint i",
    "release savepoint o",
    "commit",
  ], ["a"]),
  inside("a rollback to an outer savepoint undoes the inner one's writes", [
    "begin",
    A,
    "savepoint o",
    B,
    "savepoint i",
    C,
    "release savepoint i",
    "rollback to savepoint o",
    "commit",
  ], ["a"]),
  inside("a commit succeeds after a rollback on the same connection", [
    "begin",
    A,
    "rollback",
    "begin",
    B,
    "commit",
  ], ["b"]),
  withTable("transaction: a savepoint rollback recovers from an error", async (stage, table) => {
    const { run } = stage;
    for (const step of ["begin", A, "savepoint s"]) await run(step.replace("TABLE", table));
    const failure = await failureOf(run(A.replace("TABLE", table)));
    same([failure.code, failure.connection], [stage.words.code.duplicate, "usable"], "the failure");
    for (const step of ["rollback to savepoint s", B, "commit"]) {
      await run(step.replace("TABLE", table));
    }
    same(await seen(stage, table), ["a", "b"], "what others see");
  }, needsTransactions),
  withTable("transaction: parameters with quotes are stored intact", async (stage, table) => {
    const { run, words } = stage;
    await run("begin");
    const places = [1, 2, 3].map((n) => words.place(n)).join(", ");
    for (let i = 0; i < 3; i++) {
      await run(`insert into ${table} values (${places})`, [i, `'${i}`, 1]);
    }
    await run("commit");
    same(await seen(stage, table), ["'0", "'1", "'2"], "what others see");
  }, needsTransactions),
  ...STEPS.map((_, i) =>
    withTable(
      `transaction: destroy() after ${i + 1} steps commits nothing`,
      async (stage, table) => {
        for (const step of STEPS.slice(0, i + 1)) await stage.run(step.replace("TABLE", table));
        stage.connection.destroy();
        const failure = await failureOf(stage.run("commit"));
        same([failure.phase, failure.connection], ["connecting", "broken"], "the failure");
        same(await seen(stage, table), [], "what others see");
      },
      needsTransactions,
    )
  ),
  ...STEPS.map((_, i) => terminating("busy session", lostAfter(i + 1))),
];

/** The line ends from the other side after so many steps. */
function lostAfter(count: number): ConnectorCase {
  const name = `transaction: a disconnect after ${count} steps calls onLost and sends no COMMIT`;
  return withTable(
    name,
    async (stage, table) => {
      const { connection, ground, run } = stage;
      for (const step of STEPS.slice(0, count)) await run(step.replace("TABLE", table));
      const lost = new Promise<void>((resolve) => {
        connection.onLost = resolve;
      });
      await ends(ground, stage);
      await lost;
      check(!connection.usable, "the connection is not usable");
      const failure = await failureOf(run("commit"));
      same([failure.phase, failure.connection], ["connecting", "broken"], "the failure");
      same(await seen(stage, table), [], "what others see");
    },
    (connector) => {
      const { transport, dialect } = connector;
      const isLineless = transport === "http" && dialect === "mysql";
      return isLineless ? "it has no persistent connection" : needsTransactions(connector);
    },
  );
}

async function ends({ hangUp }: ConnectorGround, { connection }: Stage): Promise<void> {
  check(hangUp !== undefined, "the ground can end the line of this connector");
  await hangUp(connection);
}

export const cancelling: readonly ConnectorCase[] = [
  withConnection("cancel: a concurrent statement is rejected with BUSY", async (stage) => {
    const { connection, run, words } = stage;
    const first = failureOf(run(words.endless));
    const second = await failureOf(run("select 1"));
    same([second.code, second.phase], ["BUSY", "connecting"], "the failure");
    connection.destroy();
    await first;
  }),
  terminating(
    "idle session",
    withConnection(
      "onLost: is called when the server closes an idle connection",
      async ({ connection, ground }) => {
        const lost = new Promise<void>((resolve) => {
          connection.onLost = resolve;
        });
        check(ground.hangUp !== undefined, "the ground can end the line of this connector");
        await ground.hangUp(connection);
        await lost;
        check(!connection.usable, "it is not usable");
      },
      ({ transport }) =>
        transport === "http" ? "outside of a transaction it has no socket" : undefined,
    ),
  ),
];
