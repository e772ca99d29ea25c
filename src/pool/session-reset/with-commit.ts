/**
 * Resets a session in the request that commits a transaction in which a function has run. No text shows the role or the
 * settings that a function sets, and a pooler gives the session to its next client as soon as the transaction has ended.
 *
 * COMMIT AND CHAIN keeps the session until the reset has run. Deferred triggers still run with the caller's settings, and a
 * reset that fails undoes nothing of the caller's: its block stays open, and the session ends with the connection.
 *
 * @module
 */

import type { Answer } from "../../model/result.ts";
import type { Connection, Step, StepsOutcome } from "../../ports/connector.ts";
import { scan } from "../../statement/lists.ts";
import type { Span } from "../../statement/span.ts";
import { splitStatements } from "../../statement/statements.ts";
import { stepOf, transactionCommand } from "../../statement/transaction-control.ts";
import type { RunRequest } from "../send.ts";
import { checkBaseline, OTHER_SETTINGS_FOUND } from "./found-settings.ts";
import type { SessionReadings } from "./session-readings.ts";
import { BEGIN, COMMIT, own, ownScript, runAll } from "./steps.ts";
import { LOCKS_AND_SEQUENCES, resetTo } from "./text.ts";

/** How a request commits: by its last step, or `alone`, as a statement outside a transaction block. */
export type Commit = "last" | "alone";

/** The reset of one session. */
export interface Reset {
  /** An expression for the settings of a pooler's server session (`baseline.ts`). `undefined`: those of the login. */
  readonly baseline: string | undefined;
  /** Whether locks and the values of sequences end too. */
  readonly endsLocks: boolean;
  /** Set if the caller goes on, behind a pooler of unknown mode: in session mode the settings are the caller's to keep. */
  readonly poolerTest: PoolerTest | undefined;
}

/** Finds out a pooler's mode. That takes a login, so it runs only if a setting has changed. */
export interface PoolerTest {
  run(): Promise<"lent" | "kept" | "unknown">;
  /** Whether a change is known. Otherwise the server is asked, which does not find a setting whose name a function computes. */
  readonly isDue: boolean;
}

/** The outcome of the caller's steps, and of the reset. */
export interface ResetOutcome extends StepsOutcome {
  /** `failed`: the connection is closed. `changed`: it has removed settings that the caller's next statement may rely on. */
  readonly reset: "skipped" | "failed" | "done" | "changed";
}

const CHAIN = "commit and chain";
const IDENTITY = own("select current_user, pg_catalog.current_setting('search_path')");

/** `undefined`: the request does not commit, or a reset cannot share its session. */
export function commitOf(connection: Connection, { kind, steps }: RunRequest): Commit | undefined {
  const { text, options } = steps.at(-1) as Step; // never empty
  if (kind === "script" || kind === "batch" || options.transfer) return undefined;
  const command = transactionCommand(text, "postgres");
  if (kind === "transaction" || connection.inTransaction === true) {
    const span = command === "commit" ? onlyStatementOf(text) : undefined;
    return span && stepOf(span, "postgres") === "ends" ? "last" : undefined;
  }
  // A simple query ends its request, and so does each step on a connection that takes one at a time.
  const sharesRequest = connection.runSteps !== undefined && options.protocol !== "simple" &&
    (connection.holdsSession === true || !options.settings) &&
    (options.prepare || onlyStatementOf(text) !== undefined);
  return sharesRequest && command === undefined && !options.readOnly ? "alone" : undefined;
}

function onlyStatementOf(text: string): Span | undefined {
  const spans = splitStatements(scan(text, "postgres").tokens, "postgres");
  return spans.length === 1 ? spans[0] : undefined;
}

/** A procedure has to go unnamed, and with nothing remembered of it: what commits halfway must not be sent again. */
function extended(step: Step): Step {
  if (step.options.prepare) return step;
  return { ...step, options: { ...step.options, prepare: true, mayStay: false, isOneOff: true } };
}

/** Whether holdfast resets the connection's sessions, on a server that is known to have COMMIT AND CHAIN. */
export function canReset(connection: Connection, { isSupported }: SessionReadings): boolean {
  if (connection.hasOwnSession) return true;
  // Servers that only speak PostgreSQL's protocol do not report it. Hyperdrive and a pool proxy reset their sessions.
  return connection.reported?.("in_hot_standby") !== undefined && isSupported &&
    (connection.mayHaveConnectQuery === true || connection.processId !== undefined);
}

/** Sends a request that commits, and its reset. Never rejects. */
export async function sendWithReset(
  connection: Connection,
  { steps }: RunRequest,
  commit: Commit,
  { baseline, endsLocks, poolerTest }: Reset,
): Promise<ResetOutcome> {
  const earlier = steps.slice(0, -1), last = steps.at(-1) as Step; // never empty
  const isAlone = commit === "alone";
  // A BEGIN behind a statement takes over its transaction. So a procedure may still commit, and an error leaves no block.
  const committing = isAlone
    ? [extended(last), BEGIN, { ...COMMIT, text: CHAIN }]
    : [...earlier, { ...last, text: CHAIN }];
  const restored = baseline === undefined ? undefined : { settings: baseline };
  const text = resetTo(restored, endsLocks ? LOCKS_AND_SEQUENCES : "");
  const first = poolerTest && baseline ? checkBaseline(poolerTest.isDue ? "null" : baseline) : text;
  const resetting = isAlone
    ? [IDENTITY, own(first), IDENTITY, COMMIT]
    : connection.runSteps
    ? [own(first), COMMIT]
    : [ownScript(`${first}; commit`)];
  const { answers, failure } = await runAll(connection, [...committing, ...resetting]);
  if (answers.length < committing.length) {
    if (isAlone && connection.inTransaction === true) connection.destroy();
    return { answers: answers.slice(0, earlier.length), failure, reset: "skipped" };
  }
  const [committed, before, , after] = answers.slice(committing.length - 1);
  const { warning } = committed as Answer;
  const ofCaller = answers.slice(0, steps.length)
    .with(-1, { ...answers[earlier.length] as Answer, ...warning && { warning } });
  const done = (identity: Answer | undefined): ResetOutcome => ({
    answers: ofCaller,
    reset: isAlone && JSON.stringify(before?.rows) !== JSON.stringify(identity?.rows)
      ? "changed"
      : "done",
  });
  if (!failure) return done(after);
  if (first !== text && failure.code === OTHER_SETTINGS_FOUND) {
    // The failed block has kept the session.
    const lending = await poolerTest?.run();
    const script = lending === "kept" ? "" : `begin; ${text}; commit;`;
    const second = await runAll(connection, [ownScript(`rollback; ${script} ${IDENTITY.text}`)]);
    if (!second.failure) {
      // The pooler may have had no other session for the test. Now it has this one.
      const mayBeKept = lending === "unknown" && await poolerTest?.run() !== "lent";
      return mayBeKept ? { answers: ofCaller, reset: "changed" } : done(second.answers[0]);
    }
  }
  connection.destroy();
  return { answers: ofCaller, reset: "failed" };
}
