/**
 * Writes with an idempotency key, beside postgres.js with a transaction that inserts the key into a table.
 *
 * @module
 */

import type { Holdfast } from "../../../mod.ts";
import {
  insertEntries,
  openHoldfast,
  openPostgresJs,
  overHoldfast,
  POSTGRES_JS,
  type Statements,
} from "../clients.ts";
import { type Feature, overClients, type Servers, USUAL_SIZES } from "../feature.ts";

type Writer = Pick<Statements, "write">;

async function openForKeys(servers: Servers): Promise<Holdfast> {
  const db = await openHoldfast(servers);
  await db.tokens.prepare();
  return db;
}

async function keyedStatement(servers: Servers): Promise<Writer> {
  const db = await openForKeys(servers);
  return {
    write: async (text, values) =>
      (await db.query(text, values as never, { idempotencyKey: crypto.randomUUID() })).rowsAffected,
  };
}

async function keyedTransaction(servers: Servers): Promise<Writer> {
  const db = await openForKeys(servers);
  return {
    write: (text, values) =>
      db.transaction(async (tx) => await overHoldfast(tx).write(text, values), {
        idempotencyKey: crypto.randomUUID(),
        request: { parameters: values.length },
      }),
  };
}

async function keyByHand(servers: Servers): Promise<Writer> {
  const sql = await openPostgresJs(servers);
  return {
    write: async (text, values) => {
      const [, written] = await sql.begin((tx) => [
        tx`insert into request_keys values (${crypto.randomUUID()})`,
        tx.unsafe(text, values as never, { prepare: true }),
      ]);
      return (written as unknown as { readonly count: number }).count;
    },
  };
}

const SHARED = { rival: `${POSTGRES_JS}, by hand`, sizes: USUAL_SIZES };

export const EXACTLY_ONCE_FEATURES: readonly Feature[] = [
  {
    ...SHARED,
    title: "exactly-once insert",
    open: overClients(insertEntries, keyedStatement, keyByHand),
  },
  {
    ...SHARED,
    title: "exactly-once transaction",
    open: overClients(insertEntries, keyedTransaction, keyByHand),
  },
];
