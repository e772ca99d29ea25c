/**
 * One caller's way to the other holdfast. There is no line to hold: each statement is a request.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer, Row } from "../../../src/model/result.ts";
import {
  type BoundText,
  READ_ONLY,
  type TransactionTerms,
} from "../../../src/model/transaction.ts";
import type { Connection, RoleReport, RunOptions } from "../../../src/ports.ts";
import type { QueryBody, StatementBody, TransactionBody } from "../../wire/statement.ts";
import { afterwards, clientFailure, lineFailure } from "../../postgres/protocol/failure.ts";
import { textProblem } from "../../postgres/protocol/unsendable.ts";
import { broken, noResponse } from "../http-shared/no-response.ts";
import { answerFrom } from "./answer.ts";
import { type Request, sendRequest } from "./http-request.ts";
import type { Target } from "./options.ts";
import { statementBody } from "./parameters.ts";
import type { RemoteRole } from "./remote-role.ts";

/** A request under way. */
interface Running {
  readonly abort: AbortController;
  readonly reject: (failure: Failure) => void;
}

/** What begins a transaction. Where it is not seen for what it is, the other holdfast refuses it. */
const BEGINS = /^\s*(?:begin|start\s+transaction)\b/i;

/** One connection. */
export class RemoteConnection implements Connection {
  /** Never told: without a line, there is nothing to lose while nobody uses it. */
  onLost: (() => void) | undefined;
  readonly toldRole = undefined;
  readonly #target: Target;
  readonly #remoteRole: RemoteRole;
  #running: Running | undefined;
  #death: Failure | undefined;

  constructor(target: Target, standing: RemoteRole) {
    this.#target = target;
    this.#remoteRole = standing;
  }

  get usable(): boolean {
    return this.#death === undefined;
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    { safety = "write", mayBeOld = false, raw = false, rowMode, readOnly, prepare }: RunOptions,
  ): Promise<Answer<R>> {
    // A batch takes no script.
    if (readOnly === true && prepare) {
      const answers = this.runBatch([{ text, params }], READ_ONLY, { raw, rowMode, mayBeOld });
      return answers.then(([answer]) => answer as Answer<R>);
    }
    const { dialect } = this.#target;
    const answer = this.#start(() => {
      if (BEGINS.test(text)) throw noTransactions();
      const body: QueryBody = {
        ...this.#bodyOf({ text, params }),
        raw: true,
        // Both sides could let a read run twice; what writes runs twice only with the caller's word.
        ...(safety === "read" ? { readPreference: preferenceFor(mayBeOld) } : {}),
        ...(safety === "idempotent" ? { idempotent: true } : {}),
      };
      return { path: safety === "read" ? "/query" : "/execute", body };
    }, (told) => answerFrom(told, dialect, { raw, rowMode }));
    // The caller says what its rows look like; nobody can check it.
    return answer as Promise<Answer<R>>;
  }

  runBatch(
    statements: readonly BoundText[],
    { readOnly, isolation, deferrable }: TransactionTerms,
    { raw = false, rowMode, mayBeOld = false }: Partial<RunOptions> = {},
  ): Promise<readonly Answer[]> {
    const { dialect } = this.#target;
    return this.#start(() => {
      const body: TransactionBody = {
        statements: statements.map((one) => this.#bodyOf(one)),
        raw: true,
        ...(readOnly ? { readOnly, readPreference: preferenceFor(mayBeOld) } : {}),
        ...(isolation === undefined ? {} : { isolation }),
        ...(deferrable ? { deferrable } : {}),
      };
      return { path: "/transaction", body };
    }, (told) => {
      const results = typeof told === "object" && told !== null && "results" in told
        ? told.results
        : undefined;
      if (!Array.isArray(results) || results.length !== statements.length) {
        throw broken("The answer lacks a result for a statement of the batch");
      }
      return results.map((one) => answerFrom(one, dialect, { raw, rowMode }));
    });
  }

  inspect(): Promise<RoleReport> {
    return this.#start(() => ({ path: "/ready" }), (told) => this.#remoteRole.report(told))
      .catch((failure: Failure) => this.#remoteRole.reportDespite(failure));
  }

  /** The other holdfast sees the request end, and stops what it runs for it. */
  destroy(): void {
    const abort = this.#running?.abort;
    this.#end(lineFailure("CONNECTION_DESTROYED", abort === undefined ? "connecting" : "sent"));
    abort?.abort();
  }

  close(): Promise<void> {
    if (this.#running !== undefined) this.destroy();
    else this.#end(lineFailure("CONNECTION_ENDED", "connecting"));
    return Promise.resolve();
  }

  /** Throws what says why it cannot be sent. */
  #bodyOf(statement: BoundText): StatementBody {
    const problem = textProblem(statement.text);
    if (problem !== undefined) throw problem;
    return statementBody(this.#target.dialect, statement);
  }

  /** `prepare` throws what says why nothing can be sent, `read` the `Failure` of an answer. */
  #start<T>(prepare: () => Request, read: (told: unknown) => T): Promise<T> {
    return new Promise((resolve, reject: (failure: Failure) => void) => {
      if (this.#death !== undefined) return reject(afterwards(this.#death));
      if (this.#running !== undefined) {
        const message = "A connection runs one statement at a time";
        return reject(clientFailure(message, "BUSY", "connecting", "usable"));
      }
      let request: Request;
      try {
        request = prepare();
      } catch (error) {
        return reject(unsent(error));
      }
      const running: Running = { abort: new AbortController(), reject };
      this.#running = running;
      sendRequest(this.#target, request, running.abort.signal).then(read).then((answer) => {
        if (this.#running !== running) return;
        this.#running = undefined;
        resolve(answer);
      }, (error: unknown) => {
        if (this.#running !== running) return;
        const failure = error instanceof Failure ? error : noResponse(error);
        if (failure.connection === "broken") return this.#end(failure);
        this.#running = undefined;
        reject(failure);
      });
    });
  }

  #end(failure: Failure): void {
    if (this.#death !== undefined) return;
    const running = this.#running;
    this.#death = failure;
    this.#running = undefined;
    running?.reject(failure);
  }
}

/** Over there it is said anew where a read may run: what its own default is, its callers here do not know. */
function preferenceFor(mayBeOld: boolean): "primary" | "secondaryPreferred" {
  return mayBeOld ? "secondaryPreferred" : "primary";
}

function unsent(error: unknown): Failure {
  if (error instanceof Failure) return error;
  const message = error instanceof Error ? error.message : String(error);
  return clientFailure(message, undefined, "sent", "usable");
}

function noTransactions(): Failure {
  const message =
    "A transaction cannot be held open over requests: send its statements together, with db.batch()";
  return clientFailure(message, "NO_SESSION", "connecting", "usable");
}
