/**
 * The clients that the failover benchmark compares, and their configuration.
 *
 * @module
 */

import postgresJs from "postgres-4";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, tokenTableSql } from "../../mod.ts";
import type { ClusterServer } from "../child/turn.ts";
import { writeByRequest } from "./by-request.ts";

/** The statements and options of a write. */
export type WriteMode =
  /** An insert with `exactlyOnce`. */
  | "token"
  /** An insert that ignores conflicts, with `idempotent`. */
  | "idempotent"
  /** A transaction of two inserts, with `exactlyOnce` and up to ten attempts. */
  | "transaction"
  /** An insert that is not retried once it may have run. */
  | "plain";

/** An open client. */
export interface Writer {
  /** Inserts a row with this id. */
  write(id: string, mode: WriteMode): Promise<void>;
  /** Performs a planned switchover. Absent if the client does not support it. */
  switchover?(from: string, to: string): Promise<void>;
}

/** A client and its configuration. */
export interface WriterKind {
  readonly name: string;
  /** The description of the configuration in the report. */
  readonly consistsOf: string;
  readonly modes: readonly WriteMode[];
  /** The component that promotes a replica when the primary fails. */
  readonly promotedBy: "holdfast" | "a Durable Object" | "a script" | "pgpool-II";
  /** Opens the client. `entry` is the URL of pgpool-II or of the Worker, if writes go through one of them. */
  open(targets: readonly ClusterServer[], entry: string | undefined): Promise<Writer>;
}

/** The schema. `written` has no key, so that duplicated writes show. `keyed` receives the idempotent writes. */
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
  modes: ["token", "idempotent", "transaction"],
  promotedBy: "holdfast",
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
      write: async (id, mode) => {
        switch (mode) {
          case "idempotent":
            await db.query(UPSERT, [id], { timeoutMs, idempotent: true });
            return;
          case "transaction":
            return await db.transaction(async (tx) => {
              await tx.query(INSERT, [id]);
              await tx.query(UPSERT, [id]);
            }, { ...once, attempts: 10 });
          case "token":
            await db.query(INSERT, [id], once);
            return;
          case "plain":
            await db.query(INSERT, [id], { timeoutMs });
            return;
          default:
            return mode satisfies never;
        }
      },
      switchover: async (from, to) => {
        await db.failover(from, to);
      },
    };
  },
};

/** Sends the same writes as the other clients, so that the error counts are comparable. */
const holdfastPlain: WriterKind = { ...holdfast, name: "holdfast, plain writes", modes: ["plain"] };

/** holdfast in workerd. A Durable Object performs the failover, because a request may end too soon. */
export const inWorkers: WriterKind = {
  name: "holdfast in Workers",
  consistsOf:
    "createHoldfast in workerd, a request for each write; the Durable Object of its store " +
    "carries out recovery { failover: automatic, synchronous: 1 }",
  modes: ["token", "idempotent", "transaction"],
  promotedBy: "a Durable Object",
  open: (_, entry = "") =>
    Promise.resolve({
      write: (id, mode) => {
        if (mode === "plain") throw new Error("The Worker has no route for plain writes");
        return writeByRequest(entry, { id, way: mode, timeoutMs: WRITE_TIMEOUT_MS });
      },
    }),
};

/** Options that avoid known hangs of postgres.js. Some are missing from its type declarations. */
const TUNED = { max: CONNECTIONS, max_pipeline: 1, backoff: () => 0.02, connect_timeout: 2 };

const multiHost: WriterKind = {
  name: "postgres.js with several hosts",
  consistsOf: `postgres({ host: [three], target_session_attrs: "primary", max_pipeline: 1, ` +
    `backoff: () => 0.02 }), a script promotes 200 ms later`,
  modes: ["plain"],
  promotedBy: "a script",
  open: (targets) => {
    const urls = targets.map(({ url }) => new URL(url));
    return Promise.resolve(postgresJsWriter(postgresJs({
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
  modes: ["plain"],
  promotedBy: "pgpool-II",
  open: (_, entry) => Promise.resolve(postgresJsWriter(postgresJs(entry ?? "", TUNED))),
};

/** All clients in the order of the report: those with plain writes come first. */
export const WRITERS: readonly WriterKind[] = [
  holdfastPlain,
  pgpool,
  multiHost,
  holdfast,
  inWorkers,
];

/** Returns the client with this name, or throws. */
export function writerOf(name: string): WriterKind {
  const kind = WRITERS.find((each) => each.name === name);
  if (kind === undefined) throw new Error(`No writer is called ${JSON.stringify(name)}`);
  return kind;
}

function postgresJsWriter(sql: postgresJs.Sql): Writer {
  return {
    write: async (id) => {
      let timer: NodeJS.Timeout | undefined;
      const timeout = new Promise<never>((_, reject) => {
        const error = new Error(`no answer within ${WRITE_TIMEOUT_MS} ms`);
        timer = setTimeout(() => reject(error), WRITE_TIMEOUT_MS);
      });
      try {
        await Promise.race([sql`insert into written (id) values (${id})`, timeout]);
      } finally {
        clearTimeout(timer);
      }
    },
  };
}
