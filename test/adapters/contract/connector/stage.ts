/** What the cases have in common: a connection that is closed in the end, and how a dialect says things. */

import type { Failure } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { Connection, Connector } from "../../../../src/ports/connector.ts";
import { check } from "../check.ts";
import type { ConnectorCase, ConnectorGround } from "./case.ts";

export const LIMIT = { timeoutMs: 10_000 };

/** What a case plays with. */
export interface Stage {
  readonly connection: Connection;
  readonly ground: ConnectorGround;
  readonly words: Words;
  /** Runs a text that may be prepared. */
  readonly run: (text: string, params?: readonly unknown[]) => Promise<Answer>;
}

/** How a dialect says what the cases need. */
export interface Words {
  /** The place of parameter `n`, counted from 1. */
  readonly place: (n: number) => string;
  /** The place of parameter `n`, taken for a text. */
  readonly text: (n: number) => string;
  /** A statement with no answer for longer than any case takes. */
  readonly endless: string;
  /** A condition with no result for as long. */
  readonly sleeps: string;
  readonly code: {
    readonly syntax: string;
    readonly unknownTable: string;
    readonly duplicate: string;
    readonly notNull: string;
    readonly check: string;
  };
}

const wordsFor = (sleepSeconds = 600): Readonly<Record<Connector["dialect"], Words>> => ({
  postgres: {
    place: (n) => `$${n}`,
    text: (n) => `$${n}::text`,
    endless: `select pg_sleep(${sleepSeconds})`,
    sleeps: `pg_sleep(${sleepSeconds}) is not null`,
    code: {
      syntax: "42601",
      unknownTable: "42P01",
      duplicate: "23505",
      notNull: "23502",
      check: "23514",
    },
  },
  mysql: {
    place: () => "?",
    text: () => "?",
    endless: `select sleep(${sleepSeconds})`,
    sleeps: `sleep(${sleepSeconds}) = 1`,
    code: {
      syntax: "1064",
      unknownTable: "1146",
      duplicate: "1062",
      notNull: "1048",
      check: "3819",
    },
  },
});

/** A case with one connection. */
export function withConnection(
  name: string,
  play: (stage: Stage) => Promise<void>,
  impossible?: ConnectorCase["impossible"],
): ConnectorCase {
  const run = async (ground: ConnectorGround): Promise<void> => {
    const connection = await ground.connector.connect(LIMIT);
    try {
      await play({
        connection,
        ground,
        words: wordsFor(ground.sleepSeconds)[ground.connector.dialect],
        run: (text, params = []) => connection.run(text, params, { prepare: true }),
      });
    } finally {
      await connection.close();
    }
  };
  return impossible === undefined ? { name, run } : { name, run, impossible };
}

/** A name that nothing has yet. It leaves room for a suffix within PostgreSQL's 63 bytes. */
export function uniqueName({ prefix = "contract_" }: ConnectorGround): string {
  return prefix + crypto.randomUUID().replaceAll("-", "").slice(-16);
}

/** Returns the new table's name. */
export async function createTable({ ground, run }: Stage, columns: string): Promise<string> {
  const table = uniqueName(ground);
  await run(`create ${ground.isUnlogged ? "unlogged table" : "table"} ${table} ${columns}`);
  return table;
}

/** Ends a PostgreSQL session from another one. The process ID alone could be a stranger's on another server. */
export async function terminate(connector: Connector, connection: Connection): Promise<void> {
  const identity = "pid || ' ' || extract(epoch from backend_start)";
  const own = `select ${identity} as id from pg_stat_activity where pid = pg_backend_pid()`;
  const { rows: [session] } = await connection.run(own, [], { prepare: true });
  const other = await connector.connect(LIMIT);
  try {
    const text = `select pg_terminate_backend(pid) from pg_stat_activity where ${identity} = $1`;
    await other.run(text, [session?.["id"]], { prepare: true });
  } finally {
    await other.close();
  }
}

export function terminating(
  terminates: NonNullable<ConnectorCase["terminates"]>,
  one: ConnectorCase,
): ConnectorCase {
  return { ...one, terminates };
}

/** A case with a connection and a table `(id int primary key, word text not null, n int check (n < 100))`. */
export function withTable(
  name: string,
  play: (stage: Stage, table: string) => Promise<void>,
  impossible?: ConnectorCase["impossible"],
): ConnectorCase {
  return withConnection(name, async (stage) => {
    const columns = "(id int primary key, word varchar(200) not null, n int, check (n < 100))";
    const table = await createTable(stage, columns);
    try {
      await play(stage, table);
    } finally {
      // With its transaction still open the drop would wait for ever.
      await stage.connection.close();
      await dropped(stage.ground.connector, table);
    }
  }, impossible);
}

/** By a connection of its own: the case's is closed. */
async function dropped(connector: Connector, table: string): Promise<void> {
  const connection = await connector.connect(LIMIT);
  try {
    await connection.run(`drop table ${table}`, [], { prepare: true });
  } finally {
    await connection.close();
  }
}

/** The failure a promise rejects with; the class itself is not at hand where the built package is tried. */
export async function failureOf(promise: Promise<unknown>): Promise<Failure> {
  const thrown = await promise.then(() => undefined, (error: unknown) => error);
  check(thrown instanceof Error && thrown.name === "Failure", `a Failure: ${String(thrown)}`);
  return thrown as Failure;
}

export function onlyFor(dialect: Connector["dialect"], why: string): ConnectorCase["impossible"] {
  return (connector) => connector.dialect === dialect ? undefined : why;
}

export function needsTransactions({ transactions }: Connector): string | undefined {
  return transactions ? undefined : "it has no transactions";
}
