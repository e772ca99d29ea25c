/**
 * The ways to write to whoever is the primary: holdfast, and what people use instead.
 *
 * @module
 */

import postgresJs from "postgres";
import { postgres } from "../../adapters/postgres/mod.ts";
import { createHoldfast, tokenTableSql } from "../../mod.ts";
import type { Target } from "../contestants/readers.ts";
import { writeByRequest } from "./by-request.ts";

/** How a write is made. */
export type Way =
  /** Once at most, by a token. */
  | "token"
  /** Twice does no harm. */
  | "idempotent"
  /** Two statements, once at most. */
  | "transaction"
  /** One statement, and no more is known of it. */
  | "plain";

/** Somebody who writes. */
export interface Writer {
  /** Leaves a row of that id. */
  write(id: string, way: Way): Promise<void>;
  /** A planned change of the primary, where the client can make one. */
  switchover?(from: string, to: string): Promise<void>;
}

/** A way to write, and how it is set up. */
export interface WriterKind {
  readonly name: string;
  /** For people. */
  readonly consistsOf: string;
  readonly ways: readonly Way[];
  /** Who promotes a replica when the primary is away. */
  readonly promotedBy: "itself" | "its object" | "a script" | "pgpool";
  /** `entry` is the URL of the pooler, or of the Worker, where there is one. */
  open(targets: readonly Target[], entry: string | undefined): Promise<Writer>;
}

/** What `token` and `plain` write to, and what cannot be written twice. */
export const TABLES: string = `
create table written (id text not null, node text not null default current_setting('cluster_name'));
create table keyed (id text primary key, node text not null default current_setting('cluster_name'));
${tokenTableSql("postgres")}`;

export const WRITE_TIMEOUT_MS = 5_000;
const CONNECTIONS = 10;
const INSERT = "insert into written (id) values ($1)";
const UPSERT = "insert into keyed (id) values ($1) on conflict (id) do nothing";

const holdfast: WriterKind = {
  name: "holdfast",
  consistsOf: `createHoldfast, recovery { failover: automatic, synchronous: 1 }`,
  ways: ["token", "idempotent", "transaction"],
  promotedBy: "itself",
  open: async (targets) => {
    const db = createHoldfast({
      endpoints: targets.map(({ id, url, role }) => ({ id, role, connector: postgres(url) })),
      pool: { max: CONNECTIONS },
      recovery: { failover: "automatic", synchronous: 1 },
    });
    await db.discover();
    const timeoutMs = WRITE_TIMEOUT_MS;
    const once = { timeoutMs, exactlyOnce: true };
    return {
      write: async (id, way) => {
        switch (way) {
          case "idempotent":
            await db.query(UPSERT, [id], { timeoutMs, idempotent: true });
            return;
          case "transaction":
            return await db.transaction(async (tx) => {
              await tx.query(INSERT, [id]);
              await tx.query(UPSERT, [id]);
            }, { ...once, attempts: 10 });
          case "token":
          case "plain":
            await db.query(INSERT, [id], once);
            return;
          default:
            return way satisfies never;
        }
      },
      switchover: async (from, to) => {
        await db.failover(from, to);
      },
    };
  },
};

/** The same in Cloudflare's runtime, where a request is too short to replace a primary. */
export const inWorkers: WriterKind = {
  name: "holdfast in Workers",
  consistsOf:
    "createHoldfast in workerd, a request for each write; the Durable Object of its store " +
    "carries out recovery { failover: automatic, synchronous: 1 }",
  ways: ["token", "idempotent", "transaction"],
  promotedBy: "its object",
  open: (_, entry = "") =>
    Promise.resolve({
      write: (id, way) => {
        if (way === "plain") throw new Error("It may be lost, or there twice");
        return writeByRequest(entry, { id, way, timeoutMs: WRITE_TIMEOUT_MS });
      },
    }),
};

/** Options that its own hangs are known to end with; documented, but not in its types. */
const TUNED = { max: CONNECTIONS, max_pipeline: 1, backoff: () => 0.02, connect_timeout: 2 };

const multiHost: WriterKind = {
  name: "postgres.js with several hosts",
  consistsOf: `postgres({ host: [three], target_session_attrs: "primary", max_pipeline: 1, ` +
    `backoff: () => 0.02 }), a script promotes 200 ms later`,
  ways: ["plain"],
  promotedBy: "a script",
  open: (targets) => {
    const urls = targets.map(({ url }) => new URL(url));
    return Promise.resolve(writing(postgresJs({
      ...TUNED,
      host: urls.map(({ host }) => host).join(","),
      database: urls[0]?.pathname.slice(1) ?? "",
      username: urls[0]?.username ?? "",
      target_session_attrs: "primary",
    })));
  },
};

const pgpool: WriterKind = {
  name: "pgpool-II",
  consistsOf: "postgres.js (max_pipeline: 1, backoff: () => 0.02) on pgpool-II, whose " +
    "failover_command promotes",
  ways: ["plain"],
  promotedBy: "pgpool",
  open: (_, entry) => Promise.resolve(writing(postgresJs(entry ?? "", TUNED))),
};

/** In the order in which they are shown. */
export const WRITERS: readonly WriterKind[] = [holdfast, inWorkers, pgpool, multiHost];

/** The one of that name. */
export function writerOf(name: string): WriterKind {
  const kind = WRITERS.find((each) => each.name === name);
  if (kind === undefined) throw new Error(`No writer is called ${JSON.stringify(name)}`);
  return kind;
}

function writing(sql: postgresJs.Sql): Writer {
  return {
    write: async (id) => {
      let late: NodeJS.Timeout | undefined;
      const tooLate = new Promise<never>((_, reject) => {
        const error = new Error(`no answer within ${WRITE_TIMEOUT_MS} ms`);
        late = setTimeout(() => reject(error), WRITE_TIMEOUT_MS);
      });
      try {
        await Promise.race([sql`insert into written (id) values (${id})`, tooLate]);
      } finally {
        clearTimeout(late);
      }
    },
  };
}
