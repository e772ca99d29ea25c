/**
 * A logical connection to a Neon endpoint. At first each statement is an HTTP request. A statement that needs a session
 * (a transaction or a multi-statement script) gets a WebSocket, which later statements on the connection use too.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { PositionCheck } from "../../../src/model/replication-position.ts";
import type { Answer, RawRow, Row } from "../../../src/model/result.ts";
import {
  type BoundText,
  READ_ONLY,
  type TransactionTerms,
} from "../../../src/model/transaction.ts";
import type {
  Connection,
  IdleSession,
  Inspection,
  RunOptions,
  SessionSource,
  TransactionState,
} from "../../../src/ports/connector.ts";
import { transactionCommand } from "../../../src/statement/transaction-control.ts";
import { HealthChecks, type HealthCheckState } from "../../shared/postgres/admin/health-checks.ts";
import { LocalSettings, settingsQuery } from "../../shared/postgres/admin/local-settings.ts";
import { encode, encodeInUtc } from "../../shared/postgres/types/pg-values.ts";
import { untypedStatement } from "../../shared/postgres/sql/untyped-statement.ts";
import { parameterProblem, textProblem } from "../../shared/postgres/protocol/unsendable.ts";
import { type Preamble, runCheckedBatch } from "./checked-batch.ts";
import { isPoolerAddress, NEON_HOST } from "./hosts.ts";
import { runOnPortal } from "./portal.ts";
import { type HolderParts, SessionHolder } from "./session-holder.ts";
import type { WebSocketSession } from "./websocket-session.ts";
import type { NeonTarget } from "./options.ts";
import { type EncodedStatement, runHttpBatch, runHttpQuery } from "./http-query.ts";
import { blameCaller, healthCheckSecrets, resolveSecrets, type Secrets } from "./secrets.ts";
import { noSession, statementsOfScript } from "./token-script.ts";
import { rowReader, withValues } from "./values.ts";
import { RequestSlot, type RunningRequest } from "../../shared/fetch/request-slot.ts";

/** The dependencies of a {@link NeonConnection}. */
export interface NeonConnectionParts extends HolderParts {
  /** `undefined` if they come from a function. */
  readonly secrets: Secrets | undefined;
  readonly memory: HealthCheckState;
}

type Send<R, T> = (request: R, running: RunningRequest, secrets: Secrets) => Promise<T>;

interface NeonRunOptions extends RunOptions {
  /** Whether this is an internal query, such as a health check, and not a statement of the application. */
  readonly isInternal?: boolean;
  /** Whether the rows of the answer are the answers of all statements. */
  readonly isScript?: boolean;
}

interface NeonStatement extends EncodedStatement {
  readonly needsSession: boolean;
  /** Whether to run the statement in a read-only transaction, as for the second attempt of a hedged read. */
  readonly readOnly: boolean;
  readonly transfer: RunOptions["transfer"];
  readonly decode: (answer: Answer) => Answer;
}

/** A transaction needs a WebSocket session, and so may a script. */
function needsSession(text: string, params: readonly unknown[], { prepare }: RunOptions): boolean {
  return transactionCommand(text, "postgres") === "begin" || (!prepare && params.length === 0);
}

/**
 * Whether a statement such as `VACUUM` failed only because the connector wrapped it in a transaction. Over HTTP, the
 * connector uses a transaction to apply the settings in the URL's `options` parameter. A WebSocket session needs no
 * such transaction, so the statement may succeed there.
 */
function cannotRunInTransaction(error: unknown, { startup }: NeonTarget): boolean {
  return startup !== undefined && error instanceof Failure && error.phase === "answering" &&
    (error.code === "25001" || error.code === "2D000");
}

/** A connection that uses HTTP until a statement needs a WebSocket session. */
export class NeonConnection extends HealthChecks implements Connection {
  onLost: (() => void) | undefined;
  onNotification: Connection["onNotification"] = undefined;
  onNotice: Connection["onNotice"];
  idleSessions: SessionSource | undefined;
  /** Always `undefined`: neither an HTTP response nor the handshake reports the server's role. */
  readonly toldRole: undefined;
  /** Always true: HTTP requests do not share a session, and the WebSocket may lead to a pooler. */
  readonly isPooled = true;
  readonly #parts: NeonConnectionParts;
  #settings: LocalSettings | undefined;
  #holder: SessionHolder | undefined;
  readonly #slot: RequestSlot;
  #secrets: Secrets | undefined;
  #isHealthCheck = false;

  constructor(parts: NeonConnectionParts) {
    super({
      runQuery: (text, prepare, params = []) =>
        this.#run(text, params, { prepare, isInternal: true }),
      isInTransaction: () => this.inTransaction,
      destroy: () => this.destroy(),
    }, parts.memory);
    this.#parts = parts;
    this.#slot = new RequestSlot(parts.options.slots);
    this.#secrets = parts.secrets;
  }

  get usable(): boolean {
    return this.#slot.usable;
  }

  get endedBy(): Failure | undefined {
    return this.#slot.endedBy;
  }

  get inTransaction(): boolean {
    return this.transactionState !== "idle";
  }

  get transactionState(): TransactionState {
    return this.#holder?.session?.transactionState ?? "idle";
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer<R>> {
    const check = this.takeCheck();
    const answer = this.#parts.target.authToken !== undefined && needsSession(text, params, options)
      ? this.#runWithToken(check, text, options)
      : this.#runChecked(check, text, params, options);
    // The row type is the caller's assertion and cannot be checked.
    return answer as Promise<Answer<R>>;
  }

  runScript(text: string, given: Partial<RunOptions> = {}): Promise<readonly Answer[]> {
    const options = { ...given, prepare: false };
    const run = async (own: string, how: RunOptions, isPrefixed = false): Promise<Answer[]> => {
      const { rows, warning } = await this.#run(own, [], { ...how, isScript: true });
      const answers = rows.slice(isPrefixed ? 1 : 0) as unknown as Answer[];
      return warning ? answers.map((one) => ({ ...one, warning })) : answers;
    };
    const check = this.takeCheck();
    if (check === undefined) return run(text, options);
    return this.runChecked(check, { text, params: [], options, run });
  }

  async hasOwnSession(): Promise<boolean | undefined> {
    const { target } = this.#parts;
    if (isPoolerAddress(target)) return false;
    // Neon's proxy makes up the process id of the login, as a pooler does (`proxy/src/proxy/mod.rs`).
    const text = NEON_HOST.test(target.host) ? "" : "select pg_catalog.pg_backend_pid()";
    const { rows: [row] } = await this.run<RawRow>(text, [], { prepare: false, raw: true });
    return text === "" || Number(row?.[0]) === this.#holder?.session?.key?.pid ||
      undefined;
  }

  detachSession(): IdleSession | undefined {
    return this.#slot.running === undefined ? this.#holder?.detach() : undefined;
  }

  runBatch(
    statements: readonly BoundText[],
    terms: TransactionTerms,
    options: Partial<RunOptions> = {},
  ): Promise<readonly Answer[]> {
    return this.#runBatch(statements, terms, options, this.takeCheck());
  }

  override inspect(isFull?: boolean): Promise<Inspection> {
    this.#isHealthCheck = true;
    return super.inspect(isFull);
  }

  destroy(): void {
    if (!this.usable) return;
    this.onLost = undefined;
    const phase = this.#slot.running?.phase;
    // Neon cancels the statement of an aborted HTTP request.
    this.#slot.destroy();
    this.#holder?.destroy(phase === "sent");
  }

  async close(): Promise<void> {
    this.onLost = undefined;
    if (this.#slot.running !== undefined) return this.destroy();
    if (!this.usable) return;
    this.#slot.close();
    if (this.#holder !== undefined) await this.#holder.session?.close();
  }

  async #runWithToken(
    check: PositionCheck | undefined,
    text: string,
    options: RunOptions,
  ): Promise<Answer> {
    const statements = statementsOfScript(text)?.map((one) => ({ text: one, params: [] }));
    if (statements === undefined) return await this.#runChecked(check, text, [], options);
    // A single statement gets no transaction block, in which a procedure could not commit.
    return await (statements.length > 1
      ? this.#runAsBatch(statements, options, check)
      : this.#runChecked(check, text, [], { ...options, prepare: true }));
  }

  #runChecked(
    check: PositionCheck | undefined,
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer> {
    if (check === undefined) return this.#run(text, params, options);
    if (this.#holder !== undefined || needsSession(text, params, options)) {
      const run = (checkedText: string, runOptions: RunOptions): Promise<Answer> =>
        this.#run(checkedText, params, runOptions);
      return this.runChecked(check, { text, params, options, run });
    }
    return this.#runAsBatch([{ text, params }], options, check);
  }

  /**
   * Sends statements as an HTTP batch, so that a WAL position query or transaction-local settings can precede them in
   * the same request. Resolves to the result of the last statement.
   */
  async #runAsBatch(
    statements: readonly BoundText[],
    options: RunOptions,
    check?: PositionCheck,
  ): Promise<Answer> {
    const isolation = check?.position ? "read committed" : undefined;
    const terms = { readOnly: options.readOnly === true, isolation, deferrable: false } as const;
    const answers = await this.#runBatch(statements, terms, options, check);
    return answers.at(-1) as Answer; // A batch returns one result per statement.
  }

  #runBatch(
    statements: readonly BoundText[],
    terms: TransactionTerms,
    options: Partial<RunOptions>,
    check: PositionCheck | undefined,
  ): Promise<readonly Answer[]> {
    const { target } = this.#parts;
    const { settings, limit } = options;
    const setting = settings === undefined ? [] : [settingsQuery(settings)];
    const encodeOne = ({ text, params }: BoundText) =>
      this.#encode(text, params, { prepare: true, limit });
    const send = (preamble?: Preamble): Promise<readonly Answer[]> =>
      this.#start(
        () => ({
          ahead: preamble?.statements.map(encodeOne) ?? [],
          statements: [...setting, ...statements].map(encodeOne),
          terms,
        }),
        async (batch, running, secrets) => {
          const answers = await runHttpBatch(target, secrets, batch, running);
          preamble?.verify(answers);
          return answers.slice(batch.ahead.length + setting.length)
            .map((one, at) => withValues(one, target.types, { ...options, limit: limit?.at(at) }));
        },
      );
    if (check === undefined) return send();
    return runCheckedBatch(check, { terms, send, queryPosition: (reach) => this.place(reach) });
  }

  #run(text: string, params: readonly unknown[], options: NeonRunOptions): Promise<Answer> {
    if (this.#holder !== undefined || needsSession(text, params, options)) {
      this.#settings ??= new LocalSettings(this.internal);
      return this.#settings.run(
        options,
        (runOptions) => this.#runStatement(text, params, runOptions),
      );
    }
    return options.settings === undefined
      ? this.#runStatement(text, params, options)
      : this.#runAsBatch([{ text, params }], options);
  }

  #runStatement(
    text: string,
    params: readonly unknown[],
    options: NeonRunOptions,
  ): Promise<Answer> {
    return this.#start(
      () => this.#encode(text, params, options),
      async (statement, running, secrets) => {
        const answers = await this.#send(statement, running, secrets);
        const empty = { rows: [], fields: [], rowsAffected: 0 };
        return options.isScript === true
          ? { ...empty, rows: answers.map(statement.decode) as unknown as Row[] }
          : statement.decode(answers.at(-1) ?? empty);
      },
    );
  }

  /** Validates a statement and encodes its parameters. Throws if the statement cannot be sent. */
  #encode(text: string, params: readonly unknown[], runOptions: NeonRunOptions): NeonStatement {
    const { isInternal = false, readOnly = false, limit, transfer } = runOptions;
    // Internal queries do not use the application's type parsers.
    const types = isInternal ? undefined : this.#parts.target.types;
    const problem = textProblem(text) ?? parameterProblem(params);
    if (problem !== undefined) throw problem;
    return {
      ...untypedStatement(
        text,
        params,
        this.#parts.target.timestamp === "utc" ? encodeInUtc : encode,
      ),
      isInternal,
      needsSession: needsSession(text, params, runOptions),
      readOnly,
      transfer,
      limit,
      readRows: limit && ((fields) => rowReader(fields, types, runOptions)),
      decode: (answer) => withValues(answer, types, runOptions),
    };
  }

  #start<R, T>(prepare: () => R, send: Send<R, T>): Promise<T> {
    return this.#slot.start(
      prepare,
      (request, running) =>
        this.#secrets
          ? send(request, running, this.#secrets)
          : this.#withSecrets(send, request, running),
      (thrown) => {
        const failure = blameCaller(thrown, this.#parts.target, this.#secrets, this.#isHealthCheck);
        if (failure.connection === "broken") this.#fail(failure);
        return failure;
      },
    );
  }

  async #withSecrets<R, T>(send: Send<R, T>, request: R, running: RunningRequest): Promise<T> {
    const { target, options } = this.#parts;
    const resolve = this.#isHealthCheck ? healthCheckSecrets : resolveSecrets;
    running.phase = "connecting";
    this.#secrets = await resolve(target, { ...options, signal: running.abort.signal });
    this.#slot.assertUsable();
    running.phase = "sent";
    return await send(request, running, this.#secrets);
  }

  async #send(
    statement: NeonStatement,
    running: RunningRequest,
    secrets: Secrets,
  ): Promise<readonly Answer[]> {
    const { target } = this.#parts;
    if (this.#holder === undefined && !statement.needsSession) {
      if (statement.readOnly) {
        const batch = { statements: [statement], terms: READ_ONLY };
        return await runHttpBatch(target, secrets, batch, running);
      }
      try {
        return [await runHttpQuery(target, secrets, statement, running)];
      } catch (error) {
        if (!cannotRunInTransaction(error, target)) throw error;
      }
    }
    if (target.authToken !== undefined) throw noSession();
    const { text, params, readOnly, transfer, decode } = statement;
    const user = { listeners: this, lost: (failure: Failure) => this.#fail(failure) };
    const holder = this.#holder ??= new SessionHolder(this.#parts, user, this.idleSessions);
    if (holder.session?.user === undefined) {
      running.phase = "connecting";
      const first = readOnly || params.length > 0 ? undefined : text;
      const answers = await holder.prepare(first, secrets.password ?? "", running.abort.signal);
      this.#slot.assertUsable();
      if (answers !== undefined) return answers;
      running.phase = "sent";
    }
    const session = holder.session as WebSocketSession; // set by `prepare`
    if (transfer !== undefined) return await runOnPortal(session, statement, transfer, decode);
    if (!readOnly) return await session.run(statement);
    await session.query("begin read only");
    try {
      return await session.run(statement);
    } finally {
      await session.query("rollback").catch(() => this.destroy());
    }
  }

  /** Marks the connection as broken. Rejects the running statement, or calls `onLost` if the connection was idle. */
  #fail(failure: Failure): void {
    if (!this.usable) return;
    const wasIdle = this.#slot.running === undefined;
    this.#slot.end(failure);
    this.#holder?.destroy(false);
    if (wasIdle) this.onLost?.();
  }
}
