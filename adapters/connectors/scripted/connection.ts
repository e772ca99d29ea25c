/**
 * A connection to a scripted endpoint.
 *
 * @module
 */

import { Failure, type FailurePhase } from "../../../src/model/failure.ts";
import type { Role } from "../../../src/model/endpoint.ts";
import type { PositionWait, ReplicationPosition } from "../../../src/model/replication-position.ts";
import type { Answer, Row } from "../../../src/model/result.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import type { Connection, RunOptions, Vitals } from "../../../src/ports/connector.ts";
import type { RoleReport } from "../../../src/model/role-report.ts";
import { transactionCommand } from "../../../src/statement/transaction-control.ts";
import { type Condition, connectFailure } from "./condition.ts";
import { withRawRows } from "./raw-rows.ts";
import type { Reply } from "./reply.ts";

/** The members of a scripted endpoint that its connections use. */
export interface ScriptedEndpoint {
  readonly dialect: Dialect;
  readonly condition: Condition;
  readonly writable: boolean;
  readonly statements: string[];
  role: Role;
  generation: number | undefined;
  readonly place: (() => ReplicationPosition) | undefined;
  wait(ms: number): Promise<void>;
  answer(text: string, params: readonly unknown[]): Reply;
  report(): RoleReport;
  vitals(): Vitals;
  /** Calls `answered` once, after the simulated latency. Returns a function that cancels the call. */
  serve(answered: () => void): () => void;
}

/** A scripted connection. As with a real connection, a running statement fails as soon as the connection breaks. */
export class ScriptedConnection implements Connection {
  onLost: (() => void) | undefined;
  usable = true;
  /** Whether a transaction is open, inferred from the text of the statements regardless of their replies. */
  inTransaction = false;
  /** If true, the connection stays open but no longer responds. */
  deaf = false;
  readonly #endpoint: ScriptedEndpoint;
  readonly #onClosed: () => void;
  #reportedRole: Role;
  #rejectRunning: ((failure: Failure) => void) | undefined;
  #cancelResponse: (() => void) | undefined;

  constructor(endpoint: ScriptedEndpoint, onClosed: () => void) {
    this.#endpoint = endpoint;
    this.#onClosed = onClosed;
    this.#reportedRole = endpoint.role;
  }

  /** The endpoint's role as of the last response, or as of the connect if there has been no response. */
  get toldRole(): Role {
    return this.#reportedRole;
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    { raw = false }: Partial<RunOptions> = {},
  ): Promise<Answer<R>> {
    return this.#exchange(() => {
      this.#endpoint.statements.push(text);
      const command = transactionCommand(text, this.#endpoint.dialect);
      if (command === "begin") this.inTransaction = true;
      if (command === "commit" || command === "rollback") this.inTransaction = false;
      const reply = this.#endpoint.answer(text, params);
      if (reply instanceof Failure && reply.connection === "broken") this.#break(reply);
      return raw && !(reply instanceof Failure) && reply !== "silence" ? withRawRows(reply) : reply;
    }) as Promise<Answer<R>>;
  }

  inspect(): Promise<RoleReport> {
    return this.#exchange(() => this.#endpoint.report());
  }

  measure(): Promise<Vitals> {
    return this.#exchange(() => this.#endpoint.vitals());
  }

  async place(reach?: PositionWait): Promise<ReplicationPosition | undefined> {
    const place = await this.#exchange(() => this.#endpoint.place?.());
    if (reach === undefined || place === undefined || place.position >= reach.position) {
      return place;
    }
    await this.#endpoint.wait(reach.withinMs);
    return await this.#exchange(() => this.#endpoint.place?.());
  }

  rehearse(): Promise<{ readonly writable: boolean }> {
    return this.#exchange(() => {
      const { role, writable } = this.#endpoint;
      return { writable: writable && role === "primary" };
    });
  }

  async promote(): Promise<void> {
    await this.#exchange(() => {
      this.#endpoint.role = "primary";
      if (this.#endpoint.generation !== undefined) this.#endpoint.generation++;
      return undefined;
    });
  }

  destroy(): void {
    // `onLost` reports only unexpected losses.
    this.onLost = undefined;
    this.lose();
  }

  close(): Promise<void> {
    this.#break();
    return Promise.resolve();
  }

  /** Breaks the connection: a running statement fails, and an idle connection reports its loss. */
  lose(): void {
    if (!this.usable) return;
    this.#break();
    const { onLost } = this;
    this.onLost = undefined;
    onLost?.();
  }

  #break(failure: Failure = closedFailure("sent")): void {
    this.usable = false;
    this.#onClosed();
    this.#cancelResponse?.();
    this.#rejectRunning?.(failure);
  }

  /** Simulates a round trip: `work` runs immediately, and its result is delivered after the latency. */
  #exchange<T>(work: () => T | Failure | "silence"): Promise<T> {
    if (!this.usable) return Promise.reject(closedFailure("connecting"));
    return new Promise((resolve, reject) => {
      this.#rejectRunning = reject;
      const { condition } = this.#endpoint;
      if (this.deaf || condition === "silent") return;
      if (condition === "hangingUp") return this.#break();
      const value = work();
      const { role } = this.#endpoint;
      if (!this.usable || value === "silence") return;
      this.#cancelResponse = this.#endpoint.serve(() => {
        this.#reportedRole = role;
        if (value instanceof Failure) reject(value);
        else resolve(value);
      });
    });
  }
}

function closedFailure(phase: FailurePhase): Failure {
  return connectFailure("CONNECTION_CLOSED", { phase, message: "The connection was closed" });
}
