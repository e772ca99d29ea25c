/**
 * Resets the database session after each statement or transaction of a caller of the HTTP API. No text shows what a view,
 * a trigger or a function leaves there.
 *
 * A session that belongs to its connection is reset after the transaction. A pooler passes the session on at that moment,
 * so there the reset comes before the COMMIT, and a single statement gets a transaction block.
 *
 * @module
 */

import { knownLending } from "../../src/health/detect-pooler.ts";
import { type Failure, NOT_RUN } from "../../src/model/failure.ts";
import type { Answer } from "../../src/model/result.ts";
import type { Isolate } from "../../src/call/state.ts";
import type { Connection, RunOptions, Step, StepsOutcome } from "../../src/ports/connector.ts";
import type { Plan } from "../../src/statement/statement-cache.ts";
import { inBlocks, inScript } from "./script.ts";
import { RESET, resetBehindPooler } from "./text.ts";
import { endRequest, type RunRequest, send, statementRequest } from "../../src/pool/send.ts";

export type { Isolate };

/** Unnamed, because a caller could replace a named prepared statement. */
const UNNAMED: RunOptions = {
  prepare: true,
  mayStay: false,
  raw: true,
  protocol: "unnamed",
  safety: "read",
};
const own = (text: string): Step => ({ text, params: [], options: UNNAMED });
const BEGIN = own("begin");
const COMMIT: Step = { ...own("commit"), options: { ...UNNAMED, safety: "write" } };
/** Deferred triggers need the caller's settings, and may leave state themselves. */
const RUN_TRIGGERS = own("set constraints all immediate");

/** Creates the function that sends the requests of a call. */
export function createIsolate(): Isolate {
  const poolerResets = new WeakMap<Connection, string | undefined>();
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
    if (connection.isPooled === true && !poolerResets.has(connection)) {
      // The check of a replica's position has to be in the transaction of the caller's statement.
      const check = connection.positionCheck;
      connection.positionCheck = undefined;
      poolerResets.set(connection, await resetBehindPooler(connection, endpoint.connector, isKept));
      connection.positionCheck = check;
    }
    const reset = poolerResets.get(connection);
    const outcome = reset === undefined || isKept
      ? resetAfter(connection, steps, reset ?? RESET)
      : resetWithin(connection, steps, reset, plan);
    return endRequest(request, await outcome);
  };
}

/** Runs the steps up to the first failure, together where the connector can. Never rejects. */
async function runAll(connection: Connection, steps: readonly Step[]): Promise<StepsOutcome> {
  // A script gets its session's settings only if it goes alone.
  const mayShare = steps.length > 1 &&
    steps.every(({ options }) => options.prepare || !options.settings);
  const together: RunRequest = { kind: "transaction", steps };
  const answers: Answer[] = [];
  try {
    if (mayShare && connection.runSteps) await send(connection, together);
    else {
      for (const step of steps) {
        answers.push(await send(connection, { kind: "statement", steps: [step] }));
      }
    }
    return together.outcome ?? { answers };
  } catch (failure) {
    return together.outcome ?? { answers, failure: failure as Failure };
  }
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

const QUERY = /^\s*(?:select|with|insert|update|delete|merge)\b/i;

/** Resets the session if the steps end their transaction. Closes the connection if the reset fails. */
async function resetAfter(
  connection: Connection,
  steps: readonly Step[],
  reset: string,
  mayPipeline = true,
): Promise<StepsOutcome> {
  const step = steps[0] as Step; // never empty
  const isPlain = mayPipeline && steps.length === 1 && connection.isPooled !== true &&
    step.options.prepare && step.options.readOnly !== true && QUERY.test(step.text);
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

/**
 * As `runAll`. A proxy may send a transaction's reads to a replica, which the reset would not reach. pgpool-II stops that
 * after a statement that may write (`disable_load_balance_on_write`), so an empty block follows the BEGIN.
 */
async function runOnOneServer(
  connection: Connection,
  steps: readonly Step[],
): Promise<StepsOutcome> {
  const [first, ...rest] = steps;
  // PgBouncer has one server, and a script is not sent to a replica.
  const isSafe = connection.pipelines === true ||
    (first === BEGIN && rest[0]?.options.prepare === false);
  if (isSafe || first?.text.startsWith("begin") !== true) return await runAll(connection, steps);
  const { answers, failure } = await runAll(connection, [first, own("do 'begin end'"), ...rest]);
  // The BEGIN is reported as failed then, and must leave no transaction.
  if (answers.length === 1) connection.destroy();
  return { answers: answers.length < 2 ? [] : answers.filter((_, at) => at !== 1), failure };
}

/** Resets the session before the transaction of the steps ends. */
async function resetWithin(
  connection: Connection,
  steps: readonly Step[],
  reset: string,
  { control, classification }: Plan,
): Promise<StepsOutcome> {
  const last = steps.at(-1) as Step; // never empty
  const isFailed = connection.transactionState === "failed";
  if (last.text === "rollback" || (last.text === "commit" && isFailed && steps.length === 1)) {
    return await rollBack(connection, reset);
  }
  const ending = [RUN_TRIGGERS, own(reset)];
  if (last.text === "commit") {
    const before = steps.slice(0, -1);
    const { answers, failure } = await runOnOneServer(connection, [...before, ...ending, last]);
    // A COMMIT ends its transaction also if it fails.
    if (failure !== undefined && answers.length >= before.length) await rollBack(connection, reset);
    return {
      answers: [
        ...answers.slice(0, before.length),
        ...answers.slice(before.length + ending.length),
      ],
      failure,
    };
  }
  // The connector rolls a second copy of a read back.
  if (
    connection.inTransaction === true || control?.leavesOpen === true ||
    last.options.readOnly === true
  ) {
    return await runOnOneServer(connection, steps);
  }
  const run = async (way: typeof runInBlock): Promise<StepsOutcome> => {
    const { answers, failure } = await way(connection, last, [...ending, COMMIT]);
    if (failure === undefined) {
      const warning = answers.at(-1)?.warning;
      return { answers: [{ ...answers[0] as Answer, ...warning && { warning } }] };
    }
    await rollBack(connection, reset);
    // `active_sql_transaction` and `invalid_transaction_termination`: VACUUM, or a procedure that commits.
    const refusesBlock = way === runInBlock && classification.statements === 1 &&
      (failure.code === "25001" || failure.code === "2D000");
    return refusesBlock && last.options.settings === undefined
      ? await run(runCommitting)
      : { answers: [], failure };
  };
  return await run(control?.movesBoundary === true ? runScript : runInBlock);
}

/** Runs a step and the `ending` that resets and commits. Here and below, the answers begin with that of the step. */
async function runInBlock(
  connection: Connection,
  step: Step,
  ending: readonly Step[],
): Promise<StepsOutcome> {
  const { answers, failure } = await runOnOneServer(connection, [BEGIN, step, ...ending]);
  return { answers: answers.slice(1), failure };
}

/**
 * Runs a statement that commits by itself. A pooler keeps the session until ReadyForQuery, so the reset goes in the same
 * request. An error skips it, and so ends the session if the connection `holdsSession`. Otherwise the reset follows, and
 * reaches the session only if the pooler has not passed it on.
 */
function runCommitting(
  connection: Connection,
  step: Step,
  ending: readonly Step[],
): Promise<StepsOutcome> {
  const how = {
    prepare: true,
    mayStay: false,
    isOneOff: true,
    holdsSession: connection.holdsSession,
  };
  return runAll(
    connection,
    [step, BEGIN, ...ending].map((one) => ({ ...one, options: { ...one.options, ...how } })),
  );
}

/** Runs a script that ends transactions, in one request with the reset if the connector can. */
async function runScript(
  connection: Connection,
  step: Step,
  ending: readonly Step[],
): Promise<StepsOutcome> {
  // The lexer could then take a part of a string for a statement.
  const hasEscapes = connection.reported?.("standard_conforming_strings") !== "on" &&
    step.text.includes("\\'");
  const [text, isOpen] = hasEscapes ? [step.text, false] : inBlocks(step.text);
  const steps = [{ ...step, text }, ...isOpen ? [] : [BEGIN], ...ending];
  const whole = { ...step, text: steps.map((one) => one.text).join("\n;") };
  const { answers, failure }: StepsOutcome = connection.runScript
    ? await send<Answer>(connection, { kind: "script", steps: [whole] }).then(
      ({ rows }) => ({ answers: rows.slice(-steps.length) }),
      (thrown: Failure) => ({ answers: [], failure: thrown }),
    )
    : await runAll(connection, steps);
  return { answers, failure: failure && inScript(failure, text) };
}

/**
 * Ends the transaction and resets the session in one request. If the reset fails, its block stays open, and a pooler ends
 * the session with the connection.
 */
async function rollBack(connection: Connection, reset: string): Promise<StepsOutcome> {
  const text = `${connection.inTransaction === true ? "rollback; " : ""}begin; ${reset}; commit`;
  const { answers, failure } = await runAll(connection, [{
    text,
    params: [],
    options: { prepare: false, raw: true },
  }]);
  if (failure !== undefined) connection.destroy();
  return { answers: answers.map((answer) => ({ ...answer, command: "ROLLBACK" })), failure };
}
