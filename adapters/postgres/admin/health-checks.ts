/**
 * What a connection asks its server on its own account: who it is, how it does, whether it could write, where it
 * stands.
 *
 * @module
 */

import type { Role } from "../../../src/model/endpoint.ts";
import type { Place, PositionCheck, Reach } from "../../../src/model/place.ts";
import type { RoleReport, Vitals } from "../../../src/ports.ts";
import { clientFailure } from "../protocol/failure.ts";
import type { Ask } from "./ask.ts";
import { inspectRole } from "./inspect-role.ts";
import type { Refusals } from "./refusals.ts";
import type { Lags } from "./replication-lag.ts";
import { measureLoad } from "./measure-load.ts";
import { PositionQuery } from "./replication-position.ts";
import { checkWrites } from "./check-writes.ts";
import { type CheckedStatement, runChecked } from "./checked-statement.ts";
import type { TransactingConnection } from "./transaction-blocks.ts";

/** The connection that is asked over. */
export interface CheckedConnection extends TransactingConnection {
  /** `in_hot_standby`, as it was last reported, also by a pooler. Absent: the connector does not hear it. */
  readonly reportedRole?: () => Role | undefined;
}

/** What the health checks of all connections of a connector remember. */
export interface CheckMemory {
  readonly lags: Lags;
  readonly refusals: Refusals;
}

/** The questions to one server. */
export class HealthChecks {
  /** For what is asked besides. */
  readonly ask: Ask;
  /** The same for a question that one can do without. Whatever it is refused with, it rejects with 0A000. */
  readonly askOptional: Ask;
  readonly #connection: CheckedConnection;
  readonly #memory: CheckMemory;
  readonly #place: PositionQuery;

  constructor(connection: CheckedConnection, memory: CheckMemory) {
    const ask = this.ask = connection.ask;
    this.askOptional = async (text, prepare, params) =>
      await memory.refusals.attempt(ask, text, () => ask(text, prepare, params)) ??
        Promise.reject(clientFailure(REFUSED, "0A000", "answering", "usable"));
    this.#connection = connection;
    this.#memory = memory;
    this.#place = new PositionQuery(this.askOptional);
  }

  inspect(): Promise<RoleReport> {
    return inspectRole(this.ask, this.#memory.refusals, this.#connection.reportedRole);
  }

  measure(): Promise<Vitals> {
    return measureLoad(this.ask, this.#memory.refusals, this.#memory.lags);
  }

  async rehearse(): Promise<{ readonly writable: boolean }> {
    return { writable: await checkWrites(this.#connection, this.#memory.refusals) };
  }

  place(reach?: Reach): Promise<Place | undefined> {
    return this.#place.put(reach);
  }

  /** Runs a statement behind a pooler, on a server that has passed the check. */
  runChecked<T>(check: PositionCheck, statement: CheckedStatement<T>): Promise<T> {
    return runChecked(this.#connection, this.#memory.refusals.transactionBlocks, check, statement);
  }
}

const REFUSED = "The server does not answer this question";
