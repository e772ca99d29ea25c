/**
 * An application over `db.query`, `db.transaction`, `db.batch` and `db.reserve`.
 *
 * @module
 */

import type {
  Holdfast,
  ReservedConnection,
  Result,
  Transaction as HoldfastTransaction,
} from "../../../../mod.ts";
import type { Program } from "../program.ts";
import { LIMITS } from "./operator.ts";
import type { Answer, Queryable, Subject, Transaction } from "./subject.ts";

/** `inSession`: the calls have to see each other's writes on a replica. */
export function methodsSubject(holdfast: Holdfast, program: Program, inSession: boolean): Subject {
  const outer = inSession ? holdfast.session() : undefined;
  let db = outer ?? holdfast;
  // The `timeoutMs` of a transaction or batch is for all of its statements, and `pg` has nothing like it.
  const limit = program.limit === "query_timeout" ? { timeoutMs: LIMITS.query_timeout } : undefined;
  const heard: string[] = [];
  const reserved: ReservedConnection[] = [];
  const stateless: Queryable = {
    query: async ({ text, values }) => [answerOf(await db.query(text, values, limit))],
  };
  return {
    ...stateless,
    stateless,
    heard,
    async connect() {
      const connection = await db.reserve();
      reserved.push(connection);
      connection.on("notification", ({ channel, payload }) => heard.push(`${channel}: ${payload}`));
      if (program.hearsNotices) {
        connection.on("notice", ({ code, message }) => heard.push(`notice ${code}: ${message}`));
      }
      return {
        get isInTransaction() {
          return connection.transactionState !== "idle";
        },
        get processId() {
          return connection.processId;
        },
        query: async ({ text, values }) => [answerOf(await connection.query(text, values, limit))],
        release: (destroys) => connection.release(destroys),
      };
    },
    transaction: (work, options) => db.transaction((tx) => work(transactionOf(tx)), options),
    async batch(statements, options) {
      const texts = statements.map(({ text, values }) => ({ text, params: values }));
      return (await db.batch(texts, options)).map(answerOf);
    },
    async as(tenant, work) {
      const inside = () => holdfast.withSession(work, tenant);
      db = holdfast;
      await (outer === undefined ? inside() : holdfast["~scoped"]().run(outer, inside));
      db = outer ?? holdfast;
    },
    async close() {
      await Promise.all(reserved.map((connection) => connection.release(true)));
      await holdfast.close();
    },
  };
}

function transactionOf(tx: HoldfastTransaction): Transaction {
  return {
    query: async ({ text, values }) => [answerOf(await tx.query(text, values))],
    async savepoints(works) {
      await Promise.all(
        works.map((each) =>
          each(async (work) => await tx.savepoint((inner) => work(transactionOf(inner))))
        ),
      );
    },
  };
}

export function answerOf({ command, rowsAffected, fields, rows }: Result): Answer {
  return {
    command,
    rowCount: rowsAffected,
    fields: fields.map(({ name, type, origin }) => ({
      name,
      tableID: origin?.table,
      columnID: origin?.column,
      dataTypeID: type,
      dataTypeSize: origin?.size,
      dataTypeModifier: origin?.modifier,
      format: "text",
    })),
    rows,
  };
}
