/**
 * `pg`, with a pool for writes and one for reads.
 */

import pg from "pg";
import type { Sighting } from "../history.ts";
import { type Connect, CONNECT_TIMEOUT_MS, DEADLINE_MS, INSERT, SELECT } from "./application.ts";

export const connect: Connect = (target, tell) => {
  if (target.kind !== "split") throw new Error("pg connects to one host only");
  const open = (connectionString: string): pg.Pool =>
    new pg.Pool({
      connectionString,
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      // Without it, `pg` waits for a silent server for ever.
      query_timeout: DEADLINE_MS,
    }).on("error", ({ message }) => tell(`idle connection: ${message}`));
  const [writer, reader] = [open(target.writer), open(target.reader)];
  return () => ({
    write: (key) => writer.query(INSERT, [key]),
    read: async (key) => (await reader.query<Sighting>(SELECT, [key])).rows[0],
    bookmark: () => Promise.resolve(undefined),
  });
};
