/**
 * `pg`, with a pool for writes and one for reads.
 */

import pg from "pg";
import type { Sighting } from "../history.ts";
import { type Connect, CONNECT_TIMEOUT_MS, INSERT, SELECT } from "./application.ts";

/** holdfast's default deadline. Without one, `pg` waits for a silent server for ever. */
const QUERY_TIMEOUT_MS = 30_000;

export const connect: Connect = (target, tell) => {
  if (target.kind !== "split") throw new Error("pg connects to one host only");
  const open = (connectionString: string): pg.Pool =>
    new pg.Pool({
      connectionString,
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      query_timeout: QUERY_TIMEOUT_MS,
    }).on("error", ({ message }) => tell(`idle connection: ${message}`));
  const [writer, reader] = [open(target.writer), open(target.reader)];
  return () => ({
    write: (key) => writer.query(INSERT, [key]),
    read: async (key) => (await reader.query<Sighting>(SELECT, [key])).rows[0],
    bookmark: () => Promise.resolve(undefined),
  });
};
