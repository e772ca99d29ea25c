/** What a request does in each runtime: overlapping transactions under Drizzle, a value, an error, and a `Client`. */

import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/neon-serverless";
import {
  Client,
  DatabaseError,
  neonConfig,
  Pool,
} from "../../../../../adapters/integrations/compat/neon-serverless/mod.ts";

export interface Order {
  readonly connectionString: string;
  readonly wsProxy?: string;
}

export const ANSWER: object = {
  transactions: 3,
  row: { list: [1, 2], bytes: "6869" },
  code: "22012",
  zone: "Asia/Tokyo",
};

export async function program({ connectionString, wsProxy }: Order): Promise<object> {
  if (wsProxy !== undefined) Object.assign(neonConfig, { wsProxy, useSecureWebSocket: false });
  const pool = new Pool({ connectionString, max: 2 }), db = drizzle(pool);
  const ids = await Promise.all(
    [1, 2, 3].map(() =>
      db.transaction(async (tx) =>
        (await tx.execute(sql`select txid_current() id`)).rows[0]?.["id"]
      )
    ),
  );
  const values = [[1, 2], new Uint8Array([104, 105])];
  const { rows: [row] } = await pool.query(
    "select $1::int[] list, encode($2, 'hex') bytes",
    values,
  );
  const code = await pool.query("select 1 / 0").catch((error) =>
    error instanceof DatabaseError && error.code
  );
  await pool.end();
  const client = new Client(connectionString);
  await client.connect();
  await client.query("set timezone = 'Asia/Tokyo'");
  const { rows: [{ zone }] } = await client.query("select current_setting('timezone') zone");
  await client.end();
  return { transactions: new Set(ids).size, row, code, zone };
}
