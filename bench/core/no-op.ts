/**
 * A connector that returns a fixed result without I/O, for measuring the overhead of the layers above it.
 *
 * @module
 */

import type { Answer, Connection, Connector, RoleReport, Row } from "../../mod.ts";

const ANSWER: Answer<never> = {
  rows: [{ abalance: 0 }] as never[],
  fields: [{ name: "abalance", type: 23 }],
  rowsAffected: 0,
};

class NoOpConnection implements Connection {
  readonly usable = true;
  readonly toldRole = "primary";
  onLost: (() => void) | undefined;

  // Async like a real driver's method, so that the baseline includes the cost of a promise.
  async run<R = Row>(): Promise<Answer<R>> {
    return ANSWER;
  }

  async inspect(): Promise<RoleReport> {
    return { role: "primary" };
  }

  destroy(): void {}

  async close(): Promise<void> {}
}

/** Creates a connection that returns a fixed result immediately. */
export function noOpConnection(): Connection {
  return new NoOpConnection();
}

/** Creates a connector that opens no-op connections. */
export function noOpConnector(): Connector {
  return {
    name: "no-op",
    dialect: "postgres",
    transport: "socket",
    transactions: true,
    connect: async () => noOpConnection(),
  };
}
