/**
 * Clients that read from several replicas: holdfast, hand-written round robins, and postgres.js with several hosts.
 *
 * @module
 */

import pg from "pg";
import postgresJs from "postgres-4";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type HoldfastOptions } from "../../mod.ts";
import type { ReadRouting } from "../arrivals.ts";
import { type AccountRow, checkBalance, randomKey, TEXT } from "../accounts.ts";
import { instant } from "../instant.ts";
import { watched } from "./watched.ts";

/** A server of the cluster. */
export interface ClusterServer {
  readonly id: string;
  readonly url: string;
  readonly role: "primary" | "replica";
}

/** An open client that reads from the replicas. */
export interface Reader {
  /** Reads a random row and checks its value. */
  read(): Promise<ReadRouting>;
  close(): Promise<void>;
}

/** A named client configuration from which readers are opened. */
export interface ReaderKind {
  readonly name: string;
  /** A description of the configuration, for the report. */
  readonly consistsOf: string;
  /** Whether the reader calls `onRouted`. */
  readonly reportsRouting: boolean;
  open(targets: readonly ClusterServer[], onRouted: OnRouted): Reader;
}

/** Called when a read is routed to server `id`, even if the attempt fails. `at` defaults to the current instant. */
export type OnRouted = (id: string, at?: number) => void;

/** Every contestant's pool size per server. */
export const READER_CONNECTIONS = 10;

/** A holdfast client that prefers replicas, with the given options. */
export function holdfastReader(
  name: string,
  options: Omit<Partial<HoldfastOptions>, "endpoints"> = {},
): ReaderKind {
  return {
    name,
    consistsOf: `createHoldfast, secondaryPreferred${formatOptions(options)}`,
    reportsRouting: true,
    open: (targets, onRouted) => {
      const db = createHoldfast({
        readPreference: "secondaryPreferred",
        pool: { max: READER_CONNECTIONS },
        ...options,
        endpoints: targets.map(({ id, url, role }) => ({
          id,
          role,
          connector: watched(postgres(url), TEXT, () => onRouted(id)),
        })),
      });
      return {
        read: async () => {
          const aid = randomKey();
          const calledAt = instant();
          const { rows, servedBy, attempts } = await db.query<AccountRow>(TEXT, [aid]);
          checkBalance(aid, rows[0]?.abalance);
          // An attempt that fails to connect is invisible to `watched`, so a retry counts for all other servers.
          if (attempts > 1) others(targets, servedBy).forEach(({ id }) => onRouted(id, calledAt));
          return { servedBy, attempts };
        },
        close: () => db.close(),
      };
    },
  };
}

function others(targets: readonly ClusterServer[], id: string): readonly ClusterServer[] {
  return targets.filter((target) => target.id !== id);
}

function formatOptions(options: object): string {
  const text = JSON.stringify(options);
  return text === "{}" ? "" : `, ${text.replaceAll('"', "")}`;
}

/** Round robin over one postgres.js client per replica, without retries or health checks. */
export function plainRoundRobin(name: string): ReaderKind {
  return {
    name,
    consistsOf:
      `a postgres(url, { max: ${READER_CONNECTIONS}, max_pipeline: 1 }) for each replica, ` +
      "the next one for each read",
    reportsRouting: true,
    open: (targets, onRouted) => {
      const clients = replicasOf(targets).map(({ id, url }) => {
        return { id, sql: postgresJs(url, { max: READER_CONNECTIONS, max_pipeline: 1 }) };
      });
      let turn = 0;
      return {
        read: async () => {
          const client = clients[turn++ % clients.length];
          if (client === undefined) throw new Error("There is no replica");
          const aid = randomKey();
          onRouted(client.id);
          const rows = await client.sql<
            AccountRow[]
          >`select abalance from accounts where aid = ${aid}`;
          checkBalance(aid, rows[0]?.abalance);
          return { servedBy: client.id };
        },
        close: async () => {
          await Promise.all(clients.map(({ sql }) => sql.end({ timeout: 1 })));
        },
      };
    },
  };
}

/** Round robin over one pg pool per replica. After an error or a timeout, the read is retried on the next replica. */
export function roundRobinWithRetry(name: string, timeoutMs: number): ReaderKind {
  const limits = { connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs };
  return {
    name,
    consistsOf: `a pg.Pool({ max: ${READER_CONNECTIONS}, connectionTimeoutMillis: ${timeoutMs}, ` +
      `query_timeout: ${timeoutMs} }) for each replica, the next one for each read and after an error`,
    reportsRouting: true,
    open: (targets, onRouted) => {
      const pools = replicasOf(targets).map(({ id, url }) => {
        const pool = new pg.Pool({ connectionString: url, max: READER_CONNECTIONS, ...limits });
        // Without a listener a connection that dies while idle ends the process.
        pool.on("error", () => {});
        return { id, pool };
      });
      let turn = 0;
      return {
        read: async () => {
          const first = turn++;
          let last: unknown = new Error("There is no replica");
          for (let tries = 0; tries < pools.length; tries++) {
            const next = pools[(first + tries) % pools.length];
            if (next === undefined) break;
            const aid = randomKey();
            onRouted(next.id);
            try {
              const query = { name: "by-key", text: TEXT, values: [aid] };
              const { rows } = await next.pool.query<AccountRow>(query);
              checkBalance(aid, rows[0]?.abalance);
              return { servedBy: next.id, attempts: tries + 1 };
            } catch (error) {
              last = error;
            }
          }
          throw last;
        },
        close: async () => {
          await Promise.all(pools.map(({ pool }) => pool.end()));
        },
      };
    },
  };
}

/** postgres.js with a list of hosts: each connection goes to the first host that accepts it. */
export function multiHost(name: string): ReaderKind {
  return {
    name,
    consistsOf: `postgres({ host: "replica1,replica2", max: ${READER_CONNECTIONS} })`,
    reportsRouting: false,
    open: (targets) => {
      const urls = replicasOf(targets).map(({ url }) => new URL(url));
      const sql = postgresJs({
        host: urls.map(({ host }) => host).join(","),
        database: urls[0]?.pathname.slice(1) ?? "",
        username: urls[0]?.username ?? "",
        max: READER_CONNECTIONS,
      });
      return {
        read: async () => {
          const aid = randomKey();
          const rows = await sql<AccountRow[]>`select abalance from accounts where aid = ${aid}`;
          checkBalance(aid, rows[0]?.abalance);
          return {};
        },
        close: () => sql.end({ timeout: 1 }),
      };
    },
  };
}

function replicasOf(targets: readonly ClusterServer[]): readonly ClusterServer[] {
  return targets.filter(({ role }) => role === "replica");
}
