/**
 * A connection that switches between two Hyperdrive bindings to one database: the cached binding for reads that may be
 * stale, and the uncached one for all other statements. Only one socket is open at a time, because a Worker's request
 * is limited to six, and a Hyperdrive login is fast.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import type {
  PositionCheck,
  PositionWait,
  ReplicationPosition,
} from "../../../../src/model/replication-position.ts";
import type { Answer, Row } from "../../../../src/model/result.ts";
import type {
  Connection,
  ConnectOptions,
  Inspection,
  RunOptions,
  TransactionState,
  Vitals,
} from "../../../../src/ports/connector.ts";
import { busy, connectFailure } from "../../../shared/postgres/protocol/failure.ts";
import type { Connect } from "./open.ts";
import { connectLazily } from "../../../shared/postgres/config/raw-options.ts";

/** The `connect` function of each binding. */
export interface Bindings {
  readonly cached: Connect;
  readonly fresh: Connect;
}

type BindingName = keyof Bindings;

/** Creates the `connect` of a connector with both bindings. The socket is opened by the first statement. */
export function connectByTwoBindings(bindings: Bindings): Connect {
  return connectLazily((options) => new TwoBindingConnection(bindings, options));
}

class TwoBindingConnection implements Connection {
  onLost: (() => void) | undefined;
  /** The server's role is not known from the login, because Hyperdrive handles logins itself. */
  readonly toldRole = undefined;
  readonly isPooled = true;
  positionCheck: PositionCheck | undefined;
  readonly #bindings: Bindings;
  readonly #options: ConnectOptions;
  readonly #abortController = new AbortController();
  #connection: Connection | undefined;
  #binding: BindingName | undefined;
  #isOpening = false;
  #isClosed = false;

  constructor(bindings: Bindings, options: ConnectOptions) {
    this.#bindings = bindings;
    this.#options = options;
  }

  get usable(): boolean {
    return !this.#isClosed && this.#connection?.usable !== false;
  }

  get inTransaction(): boolean {
    return this.#connection?.inTransaction === true;
  }

  get transactionState(): TransactionState {
    return this.#connection?.transactionState ?? "idle";
  }

  get sentToProxy(): Connection["sentToProxy"] {
    return this.#binding === "fresh" ? this.#connection?.sentToProxy ?? "nothing" : "nothing";
  }

  async run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer<R>> {
    const check = this.positionCheck;
    const connection = await this.#connectionTo(options.mayBeOld === true ? "cached" : "fresh");
    connection.positionCheck = check;
    return await connection.run<R>(text, params, options);
  }

  async runScript(text: string, options?: Partial<RunOptions>): Promise<readonly Answer[]> {
    const check = this.positionCheck;
    const connection = await this.#connectionTo("fresh");
    connection.positionCheck = check;
    // Both bindings give a `PostgresConnection`, which always has `runScript`.
    return await connection.runScript?.(text, options) ?? [];
  }

  async inspect(isFull?: boolean): Promise<Inspection> {
    return await (await this.#connectionTo("fresh")).inspect(isFull);
  }

  async rehearse(known?: Inspection): Promise<{ readonly writable: boolean }> {
    return await (await this.#connectionTo("fresh")).rehearse?.(known) ?? { writable: true };
  }

  async measure(known?: Inspection): Promise<Vitals> {
    return await (await this.#connectionTo("fresh")).measure?.(known) ?? {};
  }

  async place(reach?: PositionWait): Promise<ReplicationPosition | undefined> {
    return await (await this.#connectionTo("fresh")).place?.(reach);
  }

  destroy(): void {
    this.#isClosed = true;
    this.#abortController.abort();
    this.#connection?.destroy();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#abortController.abort();
    await this.#connection?.close();
  }

  async #connectionTo(binding: BindingName): Promise<Connection> {
    if (this.#isClosed) throw connectFailure("CONNECTION_ENDED");
    const before = this.#connection;
    if (this.#isOpening) throw busy();
    if (before && (this.#binding === binding || before.inTransaction === true)) {
      return before;
    }
    this.#isOpening = true;
    this.#connection = undefined;
    const { timeoutMs, waitUntil } = this.#options;
    const options = {
      timeoutMs,
      signal: this.#abortController.signal,
      ...(waitUntil === undefined ? undefined : { waitUntil }),
    };
    try {
      if (before) {
        before.onLost = undefined;
        await before.close();
      }
      const connection = await this.#bindings[binding](options);
      if (this.#abortController.signal.aborted) {
        connection.destroy();
        throw connectFailure("CONNECTION_DESTROYED");
      }
      connection.onLost = () => {
        this.#isClosed = true;
        this.onLost?.();
      };
      this.#connection = connection;
      this.#binding = binding;
      return connection;
    } catch (error) {
      this.#isClosed = true;
      // The abort came from `destroy` or `close`, not from the caller's signal.
      throw error instanceof Failure && error.code === "ABORT_ERR"
        ? connectFailure("CONNECTION_DESTROYED")
        : error;
    } finally {
      this.#isOpening = false;
    }
  }
}
