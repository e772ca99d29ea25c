/**
 * What the connector's contract is played on, and what a case of it is. Without a test framework and without a
 * value of `src/`, so that the same cases run on the built package in any place: Node, Deno, Bun, workerd, an edge
 * runtime.
 *
 * `npm run test:hosted` runs every case on other people's databases. A case therefore takes its tables from
 * `createTable` and its sleeps from `words`, changes no session setting, and declares what it `terminates`.
 */

import type { Connection, Connector } from "../../../../src/ports/connector.ts";

/** What a connector is tried on. Its tables are the case's own: made and dropped by it, under names nobody else has. */
export interface ConnectorGround {
  /** To a primary that is up. */
  readonly connector: Connector;
  /** The same, to where nobody listens. */
  readonly refused: Connector;
  /** Ends the line under a connection from the other side. Absent: connections have no line that could end. */
  readonly hangUp?: (connection: Connection) => Promise<void>;
  /** What the names of tables and functions begin with: at most 32 characters. @default {"contract_"} */
  readonly prefix?: string;
  /** Whether PostgreSQL's tables are unlogged, which keeps them out of publications. */
  readonly isUnlogged?: boolean;
  /** When a statement that a case abandons ends by itself. @default {600} */
  readonly sleepSeconds?: number;
}

/** One case. Rejects when the connector does not keep the contract. */
export interface ConnectorCase {
  readonly name: string;
  /** Why it cannot be played with this connector; absent: it can. Told in the run's report. */
  readonly impossible?: (connector: Connector) => string | undefined;
  /** Which session of its own it has the server end. Behind a pooler an idle one may already serve another client. */
  readonly terminates?: "busy session" | "idle session";
  readonly run: (ground: ConnectorGround) => Promise<void>;
}
