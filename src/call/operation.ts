/**
 * Runs an operation on a connection: its statement, script or batch, with the options that the connector needs.
 *
 * @module
 */

import type { Secrets } from "../outcomes/redact.ts";
import type { Answer } from "../model/result.ts";
import { bytesOf } from "../model/values/size.ts";
import type { RunText } from "../model/transfer.ts";
import type { Connection, RunOptions, Step } from "../ports/connector.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Operation } from "./state.ts";
import type { Pipeline } from "../pool/pipelining/pipeline.ts";
import { type RunRequest, send, sendText, statementRequest } from "../pool/send.ts";

/** The time left until the deadline; never negative. */
export function remainingMs(operation: Operation, now: number): number {
  return Math.max(0, operation.deadlineAt - now);
}

/** Runs the call's statement, script or batch. The rows of a batch or a script are the answers of its statements. */
export function runOn<R>(
  endpoint: HealthEndpoint,
  connection: Connection,
  operation: Operation,
): Promise<Answer<R>> {
  const { statement, batch, pinnedConnection, transfer, plan } = operation;
  if (pinnedConnection?.isOpening) return openSession(endpoint, connection);
  if (batch?.run !== undefined) return batch.run(connection) as Promise<Answer<R>>;
  const { connector } = endpoint;
  if (transfer && "portal" in transfer && !connector.streams && !connector.hasPortals) {
    const how = { ...runOptionsFor(operation), transfer: undefined, isOneOff: true };
    const run: RunText = (text, params) => {
      const own = statementRequest(text, params, how);
      return operation.isolate?.(connection, own, endpoint, plan) ?? send(connection, own);
    };
    return transfer.portal.emulate(transfer, statement, run) as Promise<Answer<R>>;
  }
  const request = batch?.request ?? requestOf(operation, connection);
  const answer = operation.isolate?.(connection, request, endpoint, plan) ??
    send(connection, request);
  return answer as Promise<Answer<R>>;
}

function requestOf(operation: Operation, connection: Connection): RunRequest {
  const { batch, isScript } = operation;
  if (isScript) return { kind: "script", steps: [stepOf(operation, connection)] };
  if (!batch) return { kind: "statement", steps: [stepOf(operation, connection)] };
  const options = runOptionsFor(operation);
  const steps = batch.statements.map(({ text, params }) => ({ text, params, options }));
  return { kind: "batch", steps, terms: batch.terms };
}

/** The call's statement as the connector gets it. With `connection`, it lacks the settings that are there already. */
export function stepOf(operation: Operation, connection?: Connection): Step {
  const { text, params } = operation.statement;
  return { text, params, options: runOptionsFor(operation, connection) };
}

/**
 * Over HTTP each statement has a session of its own, until a script makes the connector open a WebSocket. That is a part of
 * taking a reserved connection, so that it is retried and waits for the endpoint as any connect does.
 */
function openSession(
  { connector }: HealthEndpoint,
  connection: Connection,
): Promise<Answer<never>> {
  const { dialect, transport, transactions } = connector;
  if (dialect !== "postgres" || transport !== "http" || !transactions) return OPENED;
  // The statements bring their own checks.
  connection.positionCheck &&= undefined;
  return sendText(connection, "").then(() => OPENED);
}

/** With a command, because a result without one is slow to make (`to-result.ts`). */
const OPENED: Promise<Answer<never>> = Promise.resolve({
  rows: [],
  fields: [],
  rowsAffected: 0,
  command: "",
});

type Draft = { -readonly [Key in keyof RunOptions]: RunOptions[Key] };

/** The caller's options for the driver, with those that follow from the text and the attempt. */
function runOptionsFor(operation: Operation, connection?: Connection): RunOptions {
  const { plan, safety, options, transfer, native } = operation;
  const { statements, queryType } = operation.statement.classification;
  const protocol = transfer ? undefined : native?.protocol;
  // Several statements and procedures are not prepared: a stale prepared statement is prepared and run again, by some
  // drivers on their own, and what commits halfway, as a procedure may, would then run twice.
  const mayPrepare = statements === 1 && queryType !== "procedure";
  // Only a simple query may hold several statements.
  const how: Draft = { prepare: mayPrepare || protocol === "unnamed", safety };
  if (mayPrepare && mayComeFromCache(operation)) how.mayBeOld = true;
  if (options !== undefined) Object.assign(how, options);
  if (protocol !== undefined) how.protocol = protocol;
  if (mayPrepare && plan.isOneOff === true) how.isOneOff = true;
  if (protocol !== undefined || transfer && transfer.kind !== "rows") how.mayStay = false;
  if (transfer) {
    how.transfer = transfer;
    // A COPY goes in a simple query: there the server's ReadyForQuery does not depend on when an upload fails.
    how.prepare = transfer.kind !== "copy" || how.isWholeRead === true;
  }
  // The rows do not count before a check of the server's position has passed.
  if (native?.receiver && !connection?.positionCheck) how.receiver = native.receiver;
  const settings = connection && native?.settingsOn
    ? native.settingsOn(connection)
    : operation.settings;
  if (settings) addSettings(how, operation, settings);
  if (operation.isSecondCopy) how.readOnly = true;
  return how;
}

function addSettings(
  how: Draft,
  { plan, statement }: Operation,
  settings: Draft["settings"],
): void {
  const { control, classification: { statements, queryType, intent } } = plan;
  // The query that sets them takes a snapshot, after which the isolation level cannot be chosen.
  const setsMode = statements === 1 && control?.needsOther === "SET TRANSACTION";
  if (setsMode || statements === 0 || control?.movesBoundary) return;
  how.settings = settings;
  how.mayCommit = queryType === "procedure" || intent === "unknown";
  how.mayBeOld = false;
  // A simple query could not share their round trip. One with a placeholder stays simple, to fail with the same code.
  const isSimple = how.protocol === "simple" || (!how.prepare && statement.params.length === 0);
  const mayBind = statements === 1 && !how.transfer && plan.placeholders.style !== "dollar";
  if (isSimple && mayBind) how.protocol = "unnamed";
}

/** The values that no error of the call may show. Those of the application's own settings may be a user's claims. */
export function secretsOf({ statement: { params }, plan, batch, settings }: Operation): Secrets {
  const own = settings?.entries.filter(([name]) => name.includes("."));
  return {
    text: batch?.statements.map(({ text }) => text).join() ?? plan.text,
    params: own ? [...params, ...own.map(([, value]) => value)] : params,
  };
}

/**
 * Whether the answer may come from a cache (Hyperdrive). Not if the caller reads from the primary, set `maxLagMs`, has a
 * bookmark or is in a transaction; and not if an unknown function may write, because a cache would not run it.
 */
function mayComeFromCache(
  { work, mayWrite, preference, bookmark, pinnedConnection }: Operation,
): boolean {
  const { mode, maxLagMs } = preference;
  return work === "read" && !mayWrite && mode !== "primary" && maxLagMs === undefined &&
    !bookmark && !pinnedConnection;
}

/** Sends the statement as part of a pipeline. `false`: it needs the connection for itself, and nothing was sent. */
export function sendPipelined(
  endpoint: HealthEndpoint,
  pipeline: Pipeline,
  operation: Operation,
): boolean {
  const { lease } = pipeline;
  const { batch, bookmark, scope: { client: { hooks } } } = operation;
  if (bookmark && hooks.checksFirst?.(endpoint, lease, operation) === true) {
    return false;
  }
  if (operation.settings && endpoint.connector.appliesSettings !== true) return false;
  if (batch) return batch.runPipelined?.(lease.connection, pipeline) === true;
  return send(lease.connection, requestOf(operation, lease.connection), pipeline);
}

/** The attempts that count towards `maxAttempts`. */
export function countedAttempts({ attempts, reroutes, waits }: Operation): number {
  return attempts - reroutes - waits;
}

/** The approximate size of the call in bytes, with its parameters down to `depth`. */
export function sizeOf(
  { statement, batch }: Pick<Operation, "statement" | "batch">,
  depth?: number,
): number {
  const statements = batch?.statements ?? [statement];
  return statements.reduce(
    (sum, { text, params }) => sum + text.length + bytesOf(params, depth),
    0,
  );
}
