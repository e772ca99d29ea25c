/**
 * An attempt whose statement may be sent with a login (`pool/early-reads.ts`). The server's role is not known by then and the
 * connect may still fail, so the answer may be dropped: the statement must have no effect at all, or belong to a
 * transaction, which is only committed after the connection has passed all checks. For a read with a bookmark, the
 * question for the replica's position takes its place.
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import type { Answer } from "../model/result.ts";
import { inTrace } from "../observability/trace.ts";
import type { Connection } from "../ports/connector.ts";
import { whyNoLonger } from "../routing/select-endpoint.ts";
import { runStatement } from "./run-statement.ts";
import { runOn } from "./operation.ts";
import type { Operation } from "./state.ts";
import type { AttemptError } from "./running-attempt.ts";
import type { Lease } from "../pool/lease.ts";
import { PipelinedAttempt } from "./pipelined-attempt.ts";
import type { ReplicationPosition } from "../model/replication-position.ts";
import { hasNoPosition, isWriter, recordPosition } from "../topology/replication-positions.ts";
import { isPureRead } from "../statement/classify.ts";

/** A read that was sent with the login of `connection`. */
interface SentEarly<R> {
  readonly connection: Connection;
  readonly answer: Promise<Answer<R>>;
  /** Of a transaction, which may begin on the connection: no other caller can use that until this is called. */
  readonly take?: () => void;
}

export class EarlyAttempt<R> extends PipelinedAttempt<R> {
  #early: SentEarly<R> | undefined;
  #position: readonly [Connection, Promise<ReplicationPosition | undefined>] | undefined;

  sendEarly(connection: Connection): Promise<unknown> | undefined {
    // Only once: a read that breaks its connection would be sent again and again.
    if (this.#early ?? this.#position) return undefined;
    const { endpoint, operation: { bookmark } } = this;
    if (bookmark && connection.place && !isWriter(endpoint.member) && !hasNoPosition(endpoint)) {
      const position = connection.place();
      this.#position = [connection, position];
      return position;
    }
    this.#early = sendEarlyRead<R>(this.endpoint, connection, this.operation);
    if (this.#early) this.timer.begins();
    return this.#early?.answer;
  }

  override granted(lease: Lease): void {
    if (this.#early?.connection !== lease.connection) {
      if (this.#early?.take) this.#early.connection.destroy();
      this.#drop();
    }
    super.granted(lease, this.#early !== undefined);
  }

  protected override send(lease: Lease): Promise<Answer<R>> | undefined {
    const { endpoint, operation, timer } = this;
    if (this.#position?.[0] === lease.connection) {
      return this.#position[1].then((told) => {
        if (told) recordPosition(operation.scope.client, endpoint, lease, told);
        operation.isPositionChecked = true;
        timer.begins();
        return runStatement<R>(endpoint, lease, operation, timer);
      });
    }
    this.#early?.take?.();
    // oxlint-disable-next-line typescript/no-misused-promises -- `finally` waits for the promise, although its type omits that
    return this.#early?.answer.finally(() => operation.native?.onSent?.(endpoint, lease)) ??
      super.send(lease);
  }

  protected override fail(reason: AttemptError): void {
    // A server that refuses a login runs nothing of what came with it.
    const isRefused = "origin" in reason && reason.origin === "server";
    if (!this.isSettled && !this.lease && !isRefused) this.#drop();
    super.fail(reason);
  }

  #drop(): void {
    // A transaction has kept nothing.
    if (this.#early && !this.#early.take) {
      this.recordLost("The connection was given up after its login");
    }
    this.#early = undefined;
  }
}

/** Sends the call's statement on a connection that is still logging in; `undefined`: it has to wait. */
function sendEarlyRead<R>(
  endpoint: HealthEndpoint,
  connection: Connection,
  operation: Operation,
): SentEarly<R> | undefined {
  const { scope, trace, pinnedConnection } = operation;
  const onLogin = pinnedConnection?.onLogin;
  if (!(onLogin ? mayBeginEarly(endpoint, connection, operation) : isPlainRead(operation))) {
    return undefined;
  }
  if (operation.settings && endpoint.connector.appliesSettings !== true) return undefined;
  if (whyNoLonger(scope.client, endpoint, operation, undefined) !== undefined) return undefined;
  if (onLogin) {
    onLogin(endpoint, connection);
    let take = (): void => {};
    const answer = new Promise<Answer<R>>((resolve) =>
      take = () => resolve(runOn<R>(endpoint, connection, operation))
    );
    return { connection, answer, take };
  }
  const run = (): Promise<Answer<R>> => runOn<R>(endpoint, connection, operation);
  return { connection, answer: trace ? inTrace(trace, run) : run() };
}

/** Not where there is a doubt about the endpoint, such as an address that may still lead to a replaced primary. */
function mayBeginEarly(
  { circuit, replacement }: HealthEndpoint,
  connection: Connection,
  { bookmark, attempts }: Operation,
): boolean {
  return connection.runSteps !== undefined && circuit.phase === "closed" &&
    !replacement && !bookmark && attempts === 1;
}

/** By its text, not by the caller's word alone. With a bookmark, a replica's position has to be checked first. */
function isPlainRead(operation: Operation): boolean {
  const { classification } = operation.plan;
  return isPureRead(classification) && classification.statements === 1 &&
    operation.safety === "read" && !operation.bookmark &&
    !operation.isSecondCopy && !operation.pinnedConnection &&
    !operation.batch;
}
