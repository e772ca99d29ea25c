/**
 * Resets the database session after each statement or transaction of a caller of the HTTP API. No text shows what a view,
 * a trigger or a function leaves there.
 *
 * A session that belongs to its connection is reset after the transaction. A pooler passes the session on at that moment,
 * so there the reset comes before the COMMIT, and a single statement gets a transaction block.
 *
 * @module
 */

import { knownLending } from "../../../../src/health/detect-pooler.ts";
import { type Failure, NOT_RUN } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { Isolate } from "../../../../src/call/state.ts";
import type { Connection, Step, StepsOutcome } from "../../../../src/ports/connector.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { inBlocks, inScript } from "./script.ts";
import { PoolerSession } from "./pooler-session.ts";
import { BEGIN, COMMIT, isQuery, own, runAll } from "../../../../src/pool/session-reset/steps.ts";
import { resetTo } from "../../../../src/pool/session-reset/text.ts";
import { endRequest, send, statementRequest } from "../../../../src/pool/send.ts";

export type { Isolate };

/** For a connection to the server itself. */
const RESET = resetTo();

/** Deferred triggers need the caller's settings, and may leave state themselves. */
const RUN_TRIGGERS = own("set constraints all immediate");

/** Creates the function that sends the requests of a call. */
export function createIsolate(): Isolate {
  const poolerSessions = new WeakMap<Connection, PoolerSession | undefined>();
  return async (connection, request, endpoint, plan) => {
    const { dialect, transport } = endpoint.connector;
    const { kind, steps } = request;
    if (dialect !== "postgres" || kind === "script" || kind === "batch") {
      return await send(connection, request);
    }
    // The session is the other side's, which also resets it.
    if (transport === "http" && kind === "statement") {
      const { text, params, options } = steps[0] as Step; // never empty
      return await send(
        connection,
        statementRequest(text, params, { ...options, clearsSession: true }),
      );
    }
    const isKept = knownLending(endpoint, connection) === "kept";
    if (connection.isPooled === true && !poolerSessions.has(connection)) {
      // The check of a replica's position has to be in the transaction of the caller's statement.
      const check = connection.positionCheck;
      connection.positionCheck = undefined;
      poolerSessions.set(connection, await PoolerSession.of(connection));
      connection.positionCheck = check;
    }
    const session = poolerSessions.get(connection);
    const outcome = session === undefined || isKept
      ? resetAfter(connection, steps, session?.reset.text ?? RESET)
      : resetWithin(session, steps, plan);
    return endRequest(request, await outcome);
  };
}

/** Sends a step in the connection's next write; `undefined`: it has to go alone. */
function pipelined(
  connection: Connection,
  step: Step,
  expectsMore: boolean,
): Promise<StepsOutcome> | undefined {
  let isTaken: boolean | undefined;
  const outcome = new Promise<StepsOutcome>((settle) => {
    isTaken = send(connection, { kind: "statement", steps: [step] }, {
      expectsMore,
      resolve: (answer) => settle({ answers: [answer] }),
      reject: (failure) => settle({ answers: [], failure }),
    });
  });
  return isTaken === true ? outcome : undefined;
}

/** Resets the session if the steps end their transaction. Closes the connection if the reset fails. */
async function resetAfter(
  connection: Connection,
  steps: readonly Step[],
  reset: string,
  mayPipeline = true,
): Promise<StepsOutcome> {
  const step = steps[0] as Step; // never empty
  const isPlain = mayPipeline && steps.length === 1 && connection.isPooled !== true &&
    step.options.prepare && step.options.readOnly !== true && isQuery(step.text);
  // As a write, which the driver never runs twice: a read may write through a view.
  const sent = isPlain
    ? pipelined(connection, { ...step, options: { ...step.options, safety: "write" } }, true)
    : undefined;
  const resetting = sent && pipelined(connection, own(reset), false);
  if (sent !== undefined) connection.flush?.();
  const outcome = await (sent ?? runAll(connection, steps));
  if (connection.usable && connection.inTransaction !== true) {
    const { failure } = await (resetting ?? runAll(connection, [own(reset)]));
    if (failure !== undefined) connection.destroy();
  }
  const code = sent && outcome.failure?.code;
  return code === NOT_RUN ? await resetAfter(connection, steps, reset, false) : outcome;
}

/** Resets the session before the transaction of the steps ends. */
async function resetWithin(
  session: PoolerSession,
  steps: readonly Step[],
  { control, classification }: Plan,
): Promise<StepsOutcome> {
  const { connection } = session;
  const last = steps.at(-1) as Step; // never empty
  const isFailed = connection.transactionState === "failed";
  if (last.text === "rollback" || (last.text === "commit" && isFailed && steps.length === 1)) {
    return await session.rollBack();
  }
  if (last.text === "commit") {
    const before = steps.slice(0, -1);
    const { answers, failure } = await session.run(() => [...before, ...ending(session, last)]);
    // A COMMIT ends its transaction also if it fails.
    if (failure !== undefined && answers.length >= before.length) await session.rollBack();
    const commit = failure === undefined ? answers.slice(-1) : [];
    return { answers: [...answers.slice(0, before.length), ...commit], failure };
  }
  // The connector rolls a second copy of a read back.
  if (
    connection.inTransaction === true || control?.leavesOpen === true ||
    last.options.readOnly === true
  ) {
    return await session.run(() => steps);
  }
  const run = async (way: typeof runInBlock): Promise<StepsOutcome> => {
    const { answers, failure } = await way(session, last);
    if (failure === undefined) {
      const warning = answers.at(-1)?.warning;
      return { answers: [{ ...answers[0] as Answer, ...warning && { warning } }] };
    }
    // `active_sql_transaction` and `invalid_transaction_termination`: VACUUM, or a procedure that commits.
    const refusesBlock = way === runInBlock && classification.statements === 1 &&
      (failure.code === "25001" || failure.code === "2D000");
    if (refusesBlock && last.options.settings === undefined) return await run(runCommitting);
    await session.rollBack();
    return { answers: [], failure };
  };
  return await run(control?.movesBoundary === true ? runScript : runInBlock);
}

/** The steps that reset the session and commit. */
function ending(session: PoolerSession, commit = COMMIT): Step[] {
  return [RUN_TRIGGERS, session.reset, commit];
}

/** Runs a step and the `ending`. Here and below, the answers begin with that of the step. */
async function runInBlock(session: PoolerSession, step: Step): Promise<StepsOutcome> {
  const { answers, failure } = await session.run(() => [BEGIN, step, ...ending(session)]);
  return { answers: answers.slice(1), failure };
}

/**
 * Runs a statement that commits by itself. A pooler keeps the session until ReadyForQuery, so the reset goes in the same
 * request. An error skips it, and so ends the session if the connection `holdsSession`. Otherwise the reset follows, and
 * reaches the session only if the pooler has not passed it on.
 */
async function runCommitting(session: PoolerSession, step: Step): Promise<StepsOutcome> {
  const { connection } = session, { holdsSession } = connection;
  // An open block keeps the session whose settings the first attempt has checked.
  await session.rollBack({ beginsAgain: holdsSession === true });
  const before = connection.inTransaction === true ? [COMMIT] : [];
  // That attempt has also described the parameters. Another Describe would let the pooler pass the session on.
  const how = { prepare: true, mayStay: false, isOneOff: !holdsSession, holdsSession };
  const steps = [...before, step, BEGIN, ...ending(session)]
    .map((one) => ({ ...one, options: { ...one.options, ...how } }));
  const { answers, failure } = await runAll(connection, steps);
  return { answers: answers.slice(before.length), failure };
}

/** Runs a script that ends transactions, in one request with the reset if the connector can. */
async function runScript(session: PoolerSession, step: Step): Promise<StepsOutcome> {
  const { connection } = session;
  // The lexer could then take a part of a string for a statement.
  const hasEscapes = connection.reported?.("standard_conforming_strings") !== "on" &&
    step.text.includes("\\'");
  const [text, isOpen] = hasEscapes ? [step.text, false] : inBlocks(step.text);
  const { answers, failure } = await session.runScript((prefix) => {
    const steps = [{ ...step, text: prefix + text }, ...isOpen ? [] : [BEGIN], ...ending(session)];
    if (!connection.runScript) return runAll(connection, steps);
    const whole = { ...step, text: steps.map((one) => one.text).join("\n;") };
    return send<Answer>(connection, { kind: "script", steps: [whole] }).then(
      ({ rows }) => ({ answers: rows.slice(-steps.length) }),
      (thrown: Failure) => ({ answers: [], failure: thrown }),
    );
  });
  return { answers, failure: failure && inScript(failure, text) };
}
