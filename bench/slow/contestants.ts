/**
 * The clients that are compared while one replica is slow: holdfast, and a round robin over postgres.js.
 *
 * @module
 */

import postgresJs from "postgres-4";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../mod.ts";
import { STRATEGY_NAMES } from "../../src/routing/balance/mod.ts";
import type { ReadRouting } from "../arrivals.ts";
import { type AccountRow, checkBalance, randomKey, TEXT } from "../accounts.ts";
import type { ClusterServer } from "../child/turn.ts";

/** An open client that reads from the replicas. */
interface Reader {
  /** Reads a random row and checks its value. */
  read(): Promise<ReadRouting>;
  close(): Promise<void>;
}

/** A named client configuration from which readers are opened. */
export interface ReaderKind {
  readonly name: string;
  /** A description of the configuration, for the report. */
  readonly consistsOf: string;
  open(targets: readonly ClusterServer[]): Reader;
}

/** Every contestant's pool size per server. */
export const READER_CONNECTIONS = 10;

/** The baseline, followed by holdfast with each balancing strategy. */
export const SLOW_READERS: readonly ReaderKind[] = [
  plainRoundRobin(),
  ...STRATEGY_NAMES.map((balance) => holdfastReader(balance)),
];

/** Looks up a contestant by name. Throws if the name is unknown. */
export function slowReader(name: string): ReaderKind {
  const kind = SLOW_READERS.find((each) => each.name === name);
  if (kind === undefined) throw new Error(`No reader is called ${JSON.stringify(name)}`);
  return kind;
}

/** A holdfast client that prefers replicas. */
function holdfastReader(balance: (typeof STRATEGY_NAMES)[number]): ReaderKind {
  return {
    name: `holdfast ${balance}`,
    consistsOf: `createHoldfast, secondaryPreferred, {balance:${balance}}`,
    open: (targets) => {
      const db = createHoldfast({
        readPreference: "secondaryPreferred",
        pool: { max: READER_CONNECTIONS },
        balance,
        endpoints: targets.map(({ id, url, role }) => ({
          id,
          role,
          connector: postgres(url),
        })),
      });
      return {
        read: async () => {
          const aid = randomKey();
          const { rows, servedBy } = await db.query<AccountRow>(TEXT, [aid]);
          checkBalance(aid, rows[0]?.abalance);
          return { servedBy };
        },
        close: () => db.close(),
      };
    },
  };
}

/** Round robin over one postgres.js client per replica, without retries or health checks. */
function plainRoundRobin(): ReaderKind {
  return {
    name: "plain round robin",
    consistsOf:
      `a postgres(url, { max: ${READER_CONNECTIONS}, max_pipeline: 1 }) for each replica, ` +
      "the next one for each read",
    open: (targets) => {
      const clients = replicasOf(targets).map(({ id, url }) => {
        return { id, sql: postgresJs(url, { max: READER_CONNECTIONS, max_pipeline: 1 }) };
      });
      let turn = 0;
      return {
        read: async () => {
          const client = clients[turn++ % clients.length];
          if (client === undefined) throw new Error("There is no replica");
          const aid = randomKey();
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

function replicasOf(targets: readonly ClusterServer[]): readonly ClusterServer[] {
  return targets.filter(({ role }) => role === "replica");
}
