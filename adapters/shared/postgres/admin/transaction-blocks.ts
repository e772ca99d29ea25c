/**
 * Whether an address allows a transaction block, remembered for all connections of a connector. PgBouncer in statement
 * mode does not: it logs an error, and closes the connections to the client and to the server.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import type { RunQuery } from "./internal-query.ts";
import { PRESUMED_MS } from "./limits.ts";
import { epochMs } from "../../runtimes/prerender.ts";

/** A connection on which holdfast begins a transaction of its own. */
export interface TransactingConnection {
  readonly runQuery: RunQuery;
  readonly isInTransaction: () => boolean;
  readonly destroy: () => void;
  /**
   * Whether a refused BEGIN would look like a plain disconnect. This is the case behind a pooler, if the driver
   * discards an error that arrives just before the connection closes.
   */
  readonly missesRefusal?: () => boolean;
}

/** Tracks whether one address refuses transaction blocks. */
export class TransactionBlocks {
  #wasAllowed = false;
  #refusedUntil = -Infinity;

  get areRefused(): boolean {
    return epochMs() < this.#refusedUntil;
  }

  /** Sends a BEGIN. Rejects with its `Failure`, and closes the connection if transaction blocks are refused. */
  async begin(connection: TransactingConnection, text: string): Promise<void> {
    try {
      await connection.runQuery(text, false);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      if (error.message.startsWith("transaction blocks not allowed")) {
        this.#refusedUntil = Infinity;
        connection.destroy();
      } else if (!this.#wasAllowed && isClosedByPeer(error) && connection.missesRefusal?.()) {
        this.#refusedUntil = epochMs() + PRESUMED_MS;
      }
      throw error;
    }
    this.#wasAllowed = true;
    this.#refusedUntil = -Infinity;
  }
}

/** Rolls back after `work`, or else destroys the connection. If both fail, it rejects with the error of `work`. */
export async function thenRollBack<T>(
  { runQuery, destroy }: Pick<TransactingConnection, "runQuery" | "destroy">,
  work: Promise<T>,
): Promise<T> {
  await work.catch(() => {});
  try {
    await runQuery("rollback", false);
  } catch (error) {
    destroy();
    await work;
    throw error;
  }
  return await work;
}

function isClosedByPeer({ code, phase }: Failure): boolean {
  return code === "CONNECTION_CLOSED" && phase !== "connecting";
}
