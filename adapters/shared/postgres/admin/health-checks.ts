/**
 * The health checks of a connection: the server's role, load, writability and WAL position.
 *
 * @module
 */

import type { Role } from "../../../../src/model/endpoint.ts";
import type {
  PositionCheck,
  PositionWait,
  ReplicationPosition,
} from "../../../../src/model/replication-position.ts";
import type { Inspection, Vitals } from "../../../../src/ports/connector.ts";
import { clientFailure } from "../protocol/failure.ts";
import type { RunQuery } from "./internal-query.ts";
import { inspectRole } from "./inspect-role.ts";
import type { Refusals } from "./refusals.ts";
import type { Lags } from "./replication-lag.ts";
import { measureLoad } from "./measure-load.ts";
import { PositionQuery } from "./replication-position.ts";
import { checkWrites } from "./check-writes.ts";
import { type CheckedStatement, runChecked } from "./checked-statement.ts";
import type { TransactingConnection } from "./transaction-blocks.ts";

/** The connection on which health checks run. */
export interface CheckedConnection extends TransactingConnection {
  /**
   * The server's role according to the last ParameterStatus message for `in_hot_standby`, which may come from a pooler
   * and be outdated. Absent if the connector does not receive ParameterStatus messages.
   */
  readonly reportedRole?: () => Role | undefined;
}

/** Health check state that all connections of a connector share. */
export interface HealthCheckState {
  readonly lags: Lags;
  readonly refusals: Refusals;
}

/** The base class of connections to PostgreSQL: their health checks and position checks. */
export class HealthChecks {
  positionCheck: PositionCheck | undefined;
  /** Runs an internal query. */
  readonly runQuery: RunQuery;
  protected readonly internal: CheckedConnection;
  readonly #state: HealthCheckState;
  #positionQuery: PositionQuery | undefined;

  constructor(connection: CheckedConnection, state: HealthCheckState) {
    this.runQuery = connection.runQuery;
    this.internal = connection;
    this.#state = state;
  }

  /**
   * Runs an internal query. If the server does not support or permit the query, rejects with SQLSTATE 0A000
   * (`feature_not_supported`) regardless of the server's own error code.
   */
  protected readonly runOptionalQuery: RunQuery = async (text, ...rest) =>
    await this.#state.refusals.attempt(this.runQuery, text, () => this.runQuery(text, ...rest)) ??
      Promise.reject(clientFailure(REFUSED, "0A000", "answering", "usable"));

  inspect(isFull?: boolean): Promise<Inspection> {
    const { refusals, lags } = this.#state;
    return inspectRole(
      this.runQuery,
      refusals,
      this.internal.reportedRole,
      isFull ? lags : undefined,
    );
  }

  async measure(known?: Inspection): Promise<Vitals> {
    return known?.vitals ??
      await measureLoad(this.runQuery, this.#state.refusals, this.#state.lags);
  }

  async rehearse(known?: Inspection): Promise<{ readonly writable: boolean }> {
    return {
      writable: known?.writable ?? await checkWrites(this.internal, this.#state.refusals),
    };
  }

  place(reach?: PositionWait): Promise<ReplicationPosition | undefined> {
    this.#positionQuery ??= new PositionQuery(this.runOptionalQuery);
    return this.#positionQuery.run(reach);
  }

  /** Removes the check that is due before the next statement. An open transaction needs none. */
  protected takeCheck(): PositionCheck | undefined {
    const check = this.positionCheck;
    if (check === undefined) return undefined;
    this.positionCheck = undefined;
    return this.internal.isInTransaction() ? undefined : check;
  }

  /** Checks that the server behind a pooler has reached a WAL position, then runs the statement on that server. */
  runChecked<T>(check: PositionCheck, statement: CheckedStatement<T>): Promise<T> {
    return runChecked(this.internal, this.#state.refusals.transactionBlocks, check, statement);
  }
}

const REFUSED = "The server refuses this query";
