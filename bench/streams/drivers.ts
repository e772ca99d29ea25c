/**
 * How each contestant streams and copies. A process loads only its own driver, whose memory is measured.
 *
 * @module
 */

import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { PoolClient } from "pg";

/** A row of the tables `source` and `target`. */
export interface Item {
  readonly id: number;
  readonly name: string;
  readonly score: number;
}

/** One open connection. */
export interface StreamDriver {
  /** Yields single rows or batches of rows, depending on the driver. */
  stream(text: string): AsyncIterable<Item | readonly Item[]>;
  copyOut(text: string): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>>;
  copyIn(chunks: Iterable<string | Uint8Array>): Promise<unknown>;
  /** Copies row objects in. Absent if the driver accepts only data that is already in COPY's format. */
  copyRows?(rows: Iterable<Item>): Promise<unknown>;
}

/** The name of a contestant. */
export type DriverName = "holdfast" | "postgres.js 4" | "pg" | "holdfast/pg";

const COPY_IN = "copy target from stdin";
/** The batch size of the other drivers' cursors. Their defaults, 1 and 100 rows, are much slower. */
const BATCH_ROWS = 5_000;

export async function openDriver(name: DriverName, url: string): Promise<StreamDriver> {
  if (name === "postgres.js 4") {
    const sql = (await import("postgres-4")).default(url, { max: 1 });
    await sql`select 1`;
    return {
      stream: (text) => sql.unsafe<Item[]>(text).cursor(BATCH_ROWS),
      copyOut: (text) => sql.unsafe(text).readable(),
      copyIn: async (chunks) =>
        await pipeline(chunks, await sql.unsafe(COPY_IN).writable() as Writable),
    };
  }
  if (name === "pg") {
    const { Pool } = await import("pg");
    return await overPg(await new Pool({ connectionString: url }).connect());
  }
  const db = (await import("../../adapters/connectors/postgres/mod.ts")).connect(url);
  await db.query("select 1");
  if (name === "holdfast/pg") {
    const { Pool } = await import("../../adapters/integrations/pg/mod.ts");
    return await overPg(await new Pool(db).connect());
  }
  const { copyFrom, copyTo } = await import("../../adapters/integrations/copy/mod.ts");
  return {
    stream: (text) => db.stream<Item>(text),
    copyOut: (text) => copyTo(db, text),
    copyIn: (chunks) => copyFrom(db, COPY_IN, chunks),
    copyRows: (rows) => copyFrom(db, { table: "target", columns: ["id", "name", "score"] }, rows),
  };
}

async function overPg(client: PoolClient): Promise<StreamDriver> {
  const { default: copy } = await import("pg-copy-streams");
  const { default: QueryStream } = await import("pg-query-stream");
  return {
    stream: (text) => client.query(new QueryStream(text, [], { batchSize: BATCH_ROWS })),
    copyOut: (text) => client.query(copy.to(text)),
    copyIn: (chunks) => pipeline(chunks, client.query(copy.from(COPY_IN))),
  };
}
