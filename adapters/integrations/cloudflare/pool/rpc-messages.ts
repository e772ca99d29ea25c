/**
 * The RPC messages between a Worker and a pool object (a Durable Object that holds database connections). Old and new
 * versions run side by side during a deploy, so fields and methods may be added, but never renamed or removed.
 *
 * @module
 */

import type { Role } from "../../../../src/model/endpoint.ts";
import { Failure, type FailureFacts } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type {
  DriverOptions,
  Inspection,
  RunOptions,
  Vitals,
} from "../../../../src/ports/connector.ts";
import { connectionFailure } from "../../../shared/postgres/protocol/failure.ts";

/** The result type of each health check that a pool object can run. */
export interface HealthCheckReplies {
  readonly inspect: Inspection;
  readonly rehearse: { readonly writable: boolean };
  readonly measure: Vitals;
}

/** The result or the failure of an RPC call, as plain data. */
export type RpcOutcome<T> = { readonly done: T } | { readonly failed: FailureFacts };

/** The outcome of a statement, and the state of its connection afterwards. */
export type StatementReply = RpcOutcome<Answer> & {
  /** Whether a transaction is open. If so, the pool object reserves the connection for the caller's next statement. */
  readonly holds: boolean;
  readonly toldRole: Role | undefined;
};

/**
 * A callback into the Worker, with which the pool object detects that its caller is gone. The call resolves when the
 * Worker releases its {@link PoolCheckout}, and rejects if the Worker's request has ended. The argument `"lost"`
 * notifies the Worker that its transaction's connection was lost.
 */
export type LivenessCallback = (news?: "lost") => Promise<void>;

/** RPC cannot carry the functions of a `ValueFormat`. */
export interface NamedFormat {
  readonly format?: "json" | "typed" | undefined;
}

/** A Worker's use of the pool for one statement or transaction. Release it with `[Symbol.dispose]()`. */
export interface PoolCheckout {
  /** Runs a statement. An object of an older version ignores `more`. */
  run(
    text: string,
    params: readonly unknown[],
    prepare: boolean,
    more?: DriverOptions & NamedFormat,
  ): Promise<StatementReply>;
  /** Runs a statement, and returns its rows undecoded. */
  runRaw: PoolCheckout["run"];
  /**
   * Runs a statement with session settings. This is a separate method so that a pool object of an older version rejects
   * the call instead of running the statement without the settings.
   */
  runWithSettings(
    text: string,
    params: readonly unknown[],
    options: RunOptions & NamedFormat,
  ): Promise<StatementReply>;
  /** Promotes the endpoint to primary, unless the checkout ends before the command is sent. */
  promote(): Promise<RpcOutcome<undefined>>;
  /** Aborts the running statement and any open transaction. */
  cut(): Promise<void>;
}

/** The fields of a `Failure` as plain data for RPC, without its class and stack. */
export function factsOf(failure: Failure): FailureFacts {
  const { origin, phase, code, message, connection, report, retryAfterMs, judged } = failure;
  return {
    origin,
    phase,
    ...(code === undefined ? {} : { code }),
    message,
    connection,
    ...(report === undefined ? {} : { report }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...(judged === undefined ? {} : { judged }),
  };
}

/** Returns the result in an outcome, or throws its `Failure`. */
export function readOutcome<T>(outcome: RpcOutcome<T>): T {
  if (typeof outcome === "object" && outcome !== null) {
    if ("failed" in outcome) throw new Failure(outcome.failed);
    if ("done" in outcome) return outcome.done;
  }
  throw connectionFailure("PROTOCOL", "sent", "The pool object sent an invalid response");
}
