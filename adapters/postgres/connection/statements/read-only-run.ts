/**
 * A query in a read-only transaction that is rolled back, in one round trip: BEGIN, the query with a row limit, the
 * release of advisory locks and ROLLBACK, then a single Sync.
 *
 * After an error the server skips all up to that Sync. So the query never runs without its BEGIN, and a failed
 * transaction stays open: a pooler in transaction mode keeps the session for the round trip that releases the locks.
 *
 * In a pipeline the runs behind a failed one fail at their BEGIN. They are sent again, and the last one ends the transaction.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Failure } from "../../../../src/model/failure.ts";
import type { LimitedAnswer, LimitedRead } from "../../../../src/model/limited-read.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { BoundText } from "../../../../src/model/transaction.ts";
import type { PipelineReceiver } from "../../../../src/ports.ts";
import { answerOf } from "../../protocol/answer.ts";
import { clientFailure, lineFailure, notRun, serverFailure } from "../../protocol/failure.ts";
import { parameterProblem } from "../../protocol/unsendable.ts";
import { SYNC } from "../../protocol/frames.ts";
import { NO_COLUMNS } from "./read-rows.ts";
import { readWithUnknownTypes } from "./unknown-types.ts";
import { NativeStatement } from "./native-statement.ts";
import { encodeParse } from "./parse-message.ts";
import type { SentStatement } from "./prepared-run.ts";
import { hint, type PreparedStatement } from "./prepared-statement.ts";
import { ReadOnlyExchange, type ReadOnlyLine } from "./read-only-exchange.ts";
import type { StatementOwner, StatementRunner } from "./run-statement.ts";

const UNLOCK = "select pg_catalog.pg_advisory_unlock_all()";
const BEGIN = encodeCommand("begin read only");
const END = Buffer.concat([encodeCommand(UNLOCK), encodeCommand("rollback"), SYNC]);
/** In a transaction again: if the release fails, a pooler must not give the session to another client. */
const CLEAN_UP = `rollback; begin read only; ${UNLOCK}; rollback`;
const IN_FAILED_TRANSACTION = "25P02";
/** The row limit of an Execute has 32 bits. */
const MAX_ROW_LIMIT = 0x7fffffff;

export type Owner = StatementOwner & ReadOnlyLine & { readonly usable: boolean };

/** One run. */
export class ReadOnlyRun {
  readonly #owner: Owner;
  readonly #runner: StatementRunner;
  readonly #read: LimitedRead;

  constructor(owner: Owner, runner: StatementRunner, read: LimitedRead) {
    this.#owner = owner;
    this.#runner = runner;
    this.#read = read;
  }

  /** When it settles, the transaction has ended or the connection is closed. */
  async run({ text, params }: BoundText): Promise<LimitedAnswer> {
    // A transaction that somebody left open may be one that writes.
    if (this.#owner.inTransaction) this.#owner.destroy();
    try {
      const known = this.#runner.choose(text, params, this.#read.raw, true);
      if (known !== undefined) {
        const reply = await this.#execute(known);
        if (!this.#isOutdated(known, reply)) return await this.#answer(text, reply);
        await this.#cleanUp();
      }
      return await this.#answer(text, await this.#execute(await this.#describe(text, params)));
    } finally {
      if (this.#owner.inTransaction) await this.#cleanUp();
    }
  }

  /** As `run`, for a statement that goes in one message. `undefined`: it is outdated, and did not run. */
  async runSent(sent: SentStatement): Promise<Answer | undefined> {
    try {
      const reply = await this.#execute(sent);
      if (this.#isOutdated(sent, reply)) return undefined;
      const answer = await this.#answer(sent.text, reply);
      if (typeof answer === "string") return undefined;
      return answerOf({ ...answer, tag: reply.tag, warning: undefined });
    } finally {
      if (this.#owner.inTransaction) await this.#cleanUp();
    }
  }

  /** `false`: the query is not prepared here, or its answer may need another question, and nothing was sent. */
  runPipelined({ text, params }: BoundText, receiver: PipelineReceiver<LimitedAnswer>): boolean {
    const { raw } = this.#read;
    const sent = this.#runner.choose(text, params, raw, true);
    if (sent === undefined || sent.isParsed || (!raw && sent.plan.newTypes !== undefined)) {
      return false;
    }
    if (parameterProblem(params) !== undefined) return false;
    let reply: ReadOnlyExchange;
    try {
      reply = this.#send(sent.plan, this.#encode(sent), END, receiver.expectsMore);
    } catch {
      // `run` reports what is wrong with the parameters.
      return false;
    }
    // One microtask after the answer for all but the last, which keeps the outcomes in the order of sending.
    reply.done.then(() => {
      const report = (): void => this.#report(sent, reply, receiver);
      if (reply.isLast && this.#owner.inTransaction) void this.#cleanUp().then(report);
      else report();
    }, (failure: Failure) => {
      // Closed by us, to end a result that is too large: no failure of the endpoint.
      receiver.reject(failure.code === "CONNECTION_DESTROYED" ? notRun("broken") : failure);
    });
    return true;
  }

  #report(
    sent: SentStatement,
    reply: ReadOnlyExchange,
    receiver: PipelineReceiver<LimitedAnswer>,
  ): void {
    const { exceeded, error, plan: { fields }, rows } = reply;
    if (exceeded !== undefined || error === undefined) {
      return receiver.resolve(exceeded ?? { rows, fields, rowsAffected: 0 });
    }
    const hasNotRun = error.code === IN_FAILED_TRANSACTION && reply.phase === "sent" ||
      this.#isOutdated(sent, reply);
    receiver.reject(hasNotRun ? notRun("usable") : serverFailure(error, "answering"));
  }

  #isOutdated(sent: SentStatement, { error, isBound }: ReadOnlyExchange): boolean {
    if (sent instanceof NativeStatement) return false;
    return error !== undefined && !isBound && this.#runner.doubt(sent, error) !== "none";
  }

  /** Asks for the types of the parameters. Inside the transaction, because parsing can call functions. */
  async #describe(text: string, params: readonly unknown[]): Promise<SentStatement> {
    const hints = params.map(hint);
    const declared = hints.map((type) => Math.max(0, type));
    const unknown = { hints, name: "", types: [], ...NO_COLUMNS };
    const reply = this.#send(unknown, encodeParse("", text, declared), SYNC);
    await reply.done;
    if (reply.error !== undefined) throw serverFailure(reply.error, "answering");
    return { text, params, raw: this.#read.raw, plan: reply.plan, isParsed: true, declared };
  }

  async #execute(sent: SentStatement): Promise<ReadOnlyExchange> {
    const reply = this.#send(sent.plan, this.#encode(sent), END);
    await reply.done;
    // Also after an error: the server keeps what it has parsed.
    const isLearned = sent.isParsed && reply.isDescribed && !(sent instanceof NativeStatement);
    if (isLearned) this.#runner.learn(sent.text, reply.plan);
    return reply;
  }

  /** The query's messages, without a Sync. */
  #encode(sent: SentStatement): Buffer {
    let bytes: Buffer;
    try {
      const whole = sent instanceof NativeStatement ? sent.encode() : this.#runner.encode(sent);
      bytes = whole.subarray(0, -SYNC.length);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      throw clientFailure(message, undefined, "sent", "usable");
    }
    // The Execute ends with its row limit. One row more shows that there are too many.
    bytes.writeInt32BE(Math.min(this.#read.maxRows + 1, MAX_ROW_LIMIT), bytes.length - 4);
    return bytes;
  }

  #send(
    plan: PreparedStatement,
    messages: Buffer,
    end: Buffer,
    moreFollow = false,
  ): ReadOnlyExchange {
    if (!this.#owner.usable) throw lineFailure("CONNECTION_CLOSED", "sent");
    const { parts: { writes }, reading } = this.#runner;
    const exchange = new ReadOnlyExchange(this.#owner, reading, plan, this.#read);
    this.#owner.take(exchange);
    if (!this.#owner.inTransaction) writes.append(BEGIN);
    writes.append(messages);
    writes.append(end);
    writes.send(moreFollow);
    return exchange;
  }

  async #answer(text: string, reply: ReadOnlyExchange): Promise<LimitedAnswer> {
    const { exceeded, error, plan, rows } = reply;
    if (exceeded !== undefined) return exceeded;
    if (error !== undefined) throw serverFailure(error, "answering");
    const answer = { rows, fields: plan.fields, rowsAffected: 0 };
    if (plan.newTypes === undefined || this.#read.raw) return answer;
    if (!this.#owner.usable) throw lineFailure("CONNECTION_CLOSED", "answering");
    const kept = { shape: plan, rows };
    const [read = kept] = await new Promise<readonly (typeof kept)[]>((resolve, reject) => {
      readWithUnknownTypes([kept], this.#runner.reading, { resolve, reject });
    });
    this.#runner.learn(text, { ...plan, ...read.shape });
    return { ...answer, rows: read.rows };
  }

  async #cleanUp(): Promise<void> {
    if (!this.#owner.usable) return;
    await new Promise((resolve, reject) => {
      this.#runner.runScript(CLEAN_UP, true, { resolve, reject });
    }).catch(() => this.#owner.destroy());
  }
}

/** Parse, Bind and Execute of a short ASCII text. Unnamed: a function could deallocate a prepared one, or replace it. */
function encodeCommand(text: string): Buffer {
  const message = (type: string, body: string): string =>
    `${type}\0\0\0${String.fromCharCode(body.length + 4)}${body}`;
  return Buffer.from(
    message("P", `\0${text}\0\0\0`) + message("B", "\0".repeat(8)) + message("E", "\0".repeat(5)),
  );
}
