/**
 * PlanetScale for concurrent callers, and what Vitess answers for each fault.
 *
 * @module
 */

import { Client, DatabaseError, type Transaction } from "@planetscale/database";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { until } from "../../../support/cluster/mod.ts";
import { startDouble } from "../../../adapters/connectors/planetscale/double.ts";
import { startMysql } from "../../../adapters/connectors/planetscale/mysql.ts";
import {
  INTERRUPTED,
  NO_TABLET,
  ofMysql,
  REFUSALS,
  rollsBack,
  STATEMENT_ERRORS,
  TRANSACTION_KILLED,
} from "../../../adapters/connectors/planetscale/vttablet.ts";
import { failed } from "../judge/outcome.ts";
import type { Answer, Queryable } from "../run/subject.ts";
import type { Database } from "./database.ts";
import { MYSQL_STATEMENTS, MYSQL_TABLES } from "./mysql-statements.ts";
import type { Network } from "./network.ts";

const ROLLBACKS: readonly string[] = [
  STATEMENT_ERRORS.sortMemory,
  STATEMENT_ERRORS.rowsChanged,
  ofMysql(1213, "Deadlock found when trying to get lock; try restarting transaction", "40001"),
];

export async function startPlanetscale(): Promise<Database> {
  await using stack = new AsyncDisposableStack();
  const pair = stack.adopt(await startMysql(), (servers) => servers.stop());
  const double = stack.use(await startDouble(pair));
  const url = double.url();
  const client = new Client({ url });
  for (const table of MYSQL_TABLES) await client.execute(table);
  const started = stack.move();
  return {
    name: "planetscale",
    repertoire: {
      statements: MYSQL_STATEMENTS,
      faults: ["not serving", "killed backend", "cancelled", "rolled back", "expired"],
    },
    driver: () => ({
      ...queryable(client),
      transaction: (work) => client.transaction((tx) => work(queryable(tx))),
      batch: (statements) =>
        client.transaction(async (tx) => {
          const answers: Answer[] = [];
          for (const bound of statements) answers.push(...await queryable(tx).query(bound));
          return answers;
        }),
      close: () => Promise.resolve(),
    }),
    connector: (network) => planetscale({ url, fetch: (to, init) => send(network, to, init) }),
    failed(error) {
      if (!(error instanceof DatabaseError)) return failed(error);
      const [, errno] = /.*\(errno (\d+)\) \(sqlstate \w+\) \(CallerID/s.exec(error.message) ?? [];
      // vtgate's own syntax errors have no number, and holdfast gives them that of MySQL.
      const other = error.message.startsWith("syntax error") ? "1064" : error.message;
      return { end: errno ?? other, answers: [], error };
    },
    async endTransactions() {
      await until(() => double.held === 0, { what: "rollbacks", timeoutMs: 3_000 }).catch(() => {});
      const { held } = double;
      double.forget();
      return held;
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

function queryable(on: Client | Transaction): Queryable {
  return {
    async query({ text, values }) {
      const { rows, rowsAffected, fields, insertId } = await on.execute(text, values);
      return [{
        command: null,
        rowCount: rowsAffected,
        insertId: insertId === "0" ? undefined : insertId,
        fields: fields.map(({ name }) => ({ name })),
        rows,
      }];
    },
  };
}

async function send(network: Network, url: string, init: RequestInit): Promise<Response> {
  const { query, session } = JSON.parse(init.body as string);
  const isInTransaction = session?.vitessSession?.inTransaction === true;
  const fault = network.nextFault(isInTransaction);
  const wording = network.senders.getStore()?.call.fault?.wording ?? 0;
  /** Resolves to the session after the statement. */
  const run = async (text: string, on = session): Promise<unknown> => {
    const body = JSON.stringify({ query: text, session: on });
    return (await (await fetch(url, { ...init, body })).json()).session;
  };
  const fail = async (messages: readonly string[], on = session): Promise<Response> => {
    const message = messages[wording % messages.length] as string;
    const after = rollsBack(message, query) ? await run("rollback", on) : on;
    return Response.json({ session: after, error: { code: "UNKNOWN", message } });
  };
  if (fault === "not serving") {
    const { inTransaction, ...outside } = REFUSALS;
    return await fail(
      isInTransaction ? [inTransaction, outside.notServing] : Object.values(outside),
    );
  }
  if (fault === "rolled back") return await fail(ROLLBACKS);
  if (fault === "expired") {
    return await (isInTransaction ? fail([TRANSACTION_KILLED]) : fetch(url, init));
  }
  if (fault === "killed backend" || fault === "cancelled") {
    const after = await run(query);
    // MySQL has lost the transaction, and the session does not know it yet.
    await run("rollback", after);
    return await fail(
      fault === "cancelled" ? Object.values(INTERRUPTED) : [
        INTERRUPTED.reset,
        ofMysql(2013, "EOF"),
        ...isInTransaction ? [] : [NO_TABLET.inconsistent],
      ],
      after,
    );
  }
  // No client can end these transactions. Vitess does, after 20 s.
  if (fault !== undefined && /^rollback$/i.test(query)) await run(query);
  const isUnseenBegin = fault !== undefined && /^(?:begin|start transaction)/i.test(query);
  const body = isUnseenBegin ? JSON.stringify({ query: "select 1", session }) : init.body as string;
  return await network.fetch(url, { ...init, body }, fault);
}
