/**
 * Knows the settings that a transaction has found on a pooler's server session, so that its reset can restore them.
 *
 * They are kept here, because a caller could change whatever the server keeps. Reading them for each transaction would
 * cost a round trip. So a transaction begins with a check that they are the same as before. If not, the check fails before
 * the caller's statements, its open block keeps the session, and the transaction begins again with that session's settings.
 *
 * @module
 */

import { changed, type Failure } from "../../../../src/model/failure.ts";
import type { RawRow } from "../../../../src/model/result.ts";
import { RAW, sendText } from "../../../../src/pool/send.ts";
import type { Connection, Step, StepsOutcome } from "../../../../src/ports/connector.ts";
import { STORED_HASH } from "../../../../src/pool/session-reset/baseline.ts";
import {
  checkBeforeScript,
  checkSettings,
  isFailureOf,
  isUnsupported,
  OTHER_SETTINGS_FOUND,
  READ_SETTINGS,
} from "../../../../src/pool/session-reset/found-settings.ts";
import { afterBegin, own, ownScript, runAll } from "../../../../src/pool/session-reset/steps.ts";
import { RESET_BEFORE_ROLLBACK, resetTo } from "../../../../src/pool/session-reset/text.ts";

/** The server session that a connection to a pooler has at present. */
export class PoolerSession {
  readonly connection: Connection;
  /** Clears the session, and restores the settings that were found. */
  reset: Step = own(RESET_BEFORE_ROLLBACK);
  #found = "";
  /** Whether a caller may have committed settings. Otherwise a rollback restores them, and `reset` may be another session's. */
  #mayHaveChanged = false;

  private constructor(connection: Connection) {
    this.connection = connection;
  }

  /** `undefined`: the server cannot run the reset. */
  static async of(connection: Connection): Promise<PoolerSession | undefined> {
    const session = new PoolerSession(connection);
    try {
      // The empty block tests for PL/pgSQL.
      await session.#readAfter("do 'begin end'");
      return session;
    } catch (failure) {
      if (isUnsupported(failure as Failure)) return undefined;
      throw failure;
    }
  }

  /** As `runAll`, with the check after a BEGIN. `stepsOf` is called again if `reset` has changed. */
  async run(stepsOf: () => readonly Step[]): Promise<StepsOutcome> {
    const { connection } = this, steps = stepsOf();
    const begins = connection.inTransaction !== true && steps[0]?.text.startsWith("begin");
    const outcome = await (begins ? this.#runChecked(stepsOf) : runAll(connection, steps));
    const hasCommitFailed = steps[outcome.answers.length]?.text === "commit";
    if (hasCommitFailed) this.#mayHaveChanged = false;
    return outcome;
  }

  /**
   * The check is a DO block, which also keeps the transaction on the server that the reset reaches: pgpool-II sends no
   * read to a replica after a statement that may write (`disable_load_balance_on_write`).
   */
  async #runChecked(stepsOf: () => readonly Step[], isRepeated = false): Promise<StepsOutcome> {
    const { connection } = this;
    const [begin, ...rest] = stepsOf() as [Step, ...Step[]];
    const opening = [
      isRepeated ? ownScript(`rollback; ${begin.text}`) : begin,
      ...afterBegin(own(checkSettings(this.#found)), rest),
    ];
    const { answers, failure } = await runAll(connection, [...opening, ...rest]);
    this.#mayHaveChanged = answers.length >= opening.length;
    if (this.#mayHaveChanged) return { answers: answers.toSpliced(1, opening.length - 1), failure };
    if (failure?.code === OTHER_SETTINGS_FOUND && !isRepeated) {
      await this.#readAgain();
      return await this.#runChecked(stepsOf, true);
    }
    // The BEGIN is reported as failed, and must leave no transaction.
    if (answers.length > 0) connection.destroy();
    return { answers: [], failure };
  }

  /** Runs a script that ends transactions. `send` puts the prefix in front of it, and is called again if the check fails. */
  async runScript(send: (prefix: string) => Promise<StepsOutcome>): Promise<StepsOutcome> {
    let prefix = checkBeforeScript(this.#found);
    let outcome = await send(prefix);
    if (isFailureOf(prefix, outcome.failure)) {
      await this.#readAgain();
      prefix = "rollback; ";
      outcome = await send(prefix);
    }
    const { answers, failure } = outcome;
    this.#mayHaveChanged = this.connection.inTransaction === true || !isUnparsed(failure);
    if (!failure?.report?.position) return outcome;
    const position = failure.report.position - prefix.length;
    return { answers, failure: changed(failure, { report: { ...failure.report, position } }) };
  }

  /**
   * Ends the transaction and resets the session in one request. If the reset fails, its block stays open, and a pooler ends
   * the session with the connection.
   */
  async rollBack({ beginsAgain }: { beginsAgain?: boolean } = {}): Promise<StepsOutcome> {
    const { connection } = this;
    const reset = this.#mayHaveChanged ? this.reset.text : RESET_BEFORE_ROLLBACK;
    const commands = ["begin", reset, "commit"];
    if (connection.inTransaction === true) commands.unshift("rollback");
    if (beginsAgain) commands.push("begin");
    const { answers, failure } = await runAll(connection, [ownScript(commands.join("; "))]);
    if (failure !== undefined) connection.destroy();
    return { answers: answers.map((answer) => ({ ...answer, command: "ROLLBACK" })), failure };
  }

  /** After a failed check. Leaves a block open, so that the pooler keeps the session. */
  async #readAgain(): Promise<void> {
    try {
      await this.#readAfter("rollback; begin");
    } catch (failure) {
      this.connection.destroy();
      throw failure;
    }
  }

  async #readAfter(commands: string): Promise<void> {
    const text = `${commands}; select (${READ_SETTINGS}), ${STORED_HASH}`;
    const [found, stored] = (await sendText<RawRow>(this.connection, text, RAW)).rows[0] ?? [];
    this.#found = String(found);
    // The session may await another client's reset, which needs its hash. Any client can have set that to any text.
    const hash = /^[0-9a-f]{64}$/.test(String(stored)) ? String(stored) : "";
    this.reset = own(resetTo({ settings: `'${this.#found}'`, hash: `'${hash}'` }));
  }
}

/** Whether the server's scanner or grammar has refused a script, so that not even the check has run. */
function isUnparsed(failure: Failure | undefined): boolean {
  const { file = "", where, position } = failure?.report ?? {};
  return /^(?:scan\.l|gram\.y|parser\.c)$/.test(file) && position !== undefined && !where;
}
