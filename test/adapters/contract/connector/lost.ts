/** Sessions that end while a statement runs, and what is made of it: kind, scope, and whether it ran. */

import { classifyFailure } from "../../../../src/outcomes/classify-failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import { check, same } from "../check.ts";
import type { ConnectorCase } from "./case.ts";
import {
  failureOf,
  LIMIT,
  needsTransactions,
  type Stage,
  terminate,
  terminating,
  withTable,
} from "./stage.ts";

function ended({ dialect, name }: Connector): string | undefined {
  if (dialect !== "postgres") return "the test cannot terminate a PlanetScale session";
  // test/adapters/connectors/remote/end-to-end.test.ts tells what becomes of one of the other's.
  return name === "remote" ? "its sessions belong to the remote client" : undefined;
}

function endedInside(connector: Connector): string | undefined {
  return needsTransactions(connector) ?? ended(connector);
}

/** Ends the session that runs the statement with this mark, once it does. */
async function endSessionOf({ ground }: Stage, mark: string): Promise<void> {
  const other = await ground.connector.connect(LIMIT);
  const text = `select pg_terminate_backend(pid) from pg_stat_activity
    where state = 'active' and position($1 in query) > 0 and pid <> pg_backend_pid()`;
  try {
    let rows: Answer["rows"] = [];
    while (rows.length === 0) ({ rows } = await other.run(text, [mark], { prepare: false }));
  } finally {
    await other.close();
  }
}

/** Runs a statement that does not end by itself, and ends its session meanwhile. */
async function endedWhile(stage: Stage, text: string): Promise<unknown[]> {
  const mark = `mark_${crypto.randomUUID().replaceAll("-", "")}`;
  const running = failureOf(stage.run(`${text} /* ${mark} */`));
  await endSessionOf(stage, mark);
  const failure = await running;
  same(failure.connection, "broken", "the connection");
  const { kind, scope, executed } = classifyFailure(failure, stage.ground.connector.dialect);
  return [kind, scope, executed];
}

const LOST = ["disconnected", "endpoint", "unknown"];

const whileBusy: readonly ConnectorCase[] = [
  withTable("lost: during an autocommit write, the outcome is unknown", async (stage, table) => {
    await stage.run(`insert into ${table} values (1, 'a', 1)`);
    const text = `update ${table} set n = 2 where ${stage.words.sleeps}`;
    same(await endedWhile(stage, text), LOST, "the outcome");
  }, ended),
  withTable(
    "lost: during a transaction's statement, COMMIT fails with executed: no",
    async (stage, table) => {
      await stage.run("begin");
      await stage.run(`insert into ${table} values (1, 'a', 1)`);
      same(await endedWhile(stage, stage.words.endless), LOST, "the outcome");
      check(!stage.connection.usable, "the connection is not usable");
      const failure = await failureOf(stage.run("commit"));
      same(classifyFailure(failure, "postgres").executed, "no", "whether COMMIT ran");
      same(await countOf(stage, table), 0, "what stayed");
    },
    endedInside,
  ),
  withTable("lost: during COMMIT, the outcome is unknown", async (stage, table) => {
    const { run } = stage;
    await run(`create function ${table}_slow() returns trigger language plpgsql
      as $$ begin perform ${stage.words.sleeps}; return null; end $$`);
    try {
      await run(`create constraint trigger slow after insert on ${table}
        deferrable initially deferred for each row execute function ${table}_slow()`);
      await run("begin");
      await run(`insert into ${table} values (1, 'a', 1)`);
      same(await endedWhile(stage, "commit"), LOST, "the outcome");
      same(await countOf(stage, table), 0, "what stayed");
    } finally {
      await elsewhere(stage, `drop function ${table}_slow() cascade`);
    }
  }, endedInside),
];

export const lost: readonly ConnectorCase[] = [
  ...whileBusy.map((one) => terminating("busy session", one)),
  terminating(
    "idle session",
    withTable("lost: before BEGIN, the connection is reported as broken", async (stage) => {
      await terminate(stage.ground.connector, stage.connection);
      const failure = await failureOf(stage.run("begin"));
      same(failure.connection, "broken", "the connection");
      same(
        classifyFailure(failure, "postgres").kind !== "statement",
        true,
        "that it is not the statement's fault",
      );
      check(!stage.connection.usable, "the connection is not usable");
    }, hasASession),
  ),
  withTable(
    "deadline: an aborted write has an unknown outcome and does not block later writes",
    async (stage, table) => {
      const { connection, ground, run, words } = stage;
      await run(`insert into ${table} values (1, 'a', 1)`);
      const cut = failureOf(run(`update ${table} set n = 2 where ${words.sleeps}`));
      connection.destroy();
      const { kind, executed } = classifyFailure(await cut, ground.connector.dialect);
      same([kind, executed], ["disconnected", "unknown"], "the outcome");
      await elsewhere(stage, `update ${table} set n = 3`);
    },
  ),
];

function hasASession({ dialect, transport }: Connector): string | undefined {
  return dialect === "postgres" && transport === "socket"
    ? undefined
    : "BEGIN is what opens its session";
}

async function elsewhere({ ground }: Stage, text: string): Promise<Answer> {
  const other = await ground.connector.connect(LIMIT);
  try {
    return await other.run(text, [], { prepare: true });
  } finally {
    await other.close();
  }
}

async function countOf(stage: Stage, table: string): Promise<number> {
  const { rows: [row] } = await elsewhere(stage, `select count(*) as n from ${table}`);
  return Number(row?.["n"]);
}
