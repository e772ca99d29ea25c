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
import { zoneOfSettings, zoneSetBy } from "../../shared/postgres/sql/zone-settings.ts";
import { type TimeZone, UTC } from "../../shared/postgres/types/time-zone.ts";
import { internal, type Lookups } from "./lookups.ts";
import { type Encoded, exchangeValues } from "./value-exchange.ts";
import { parameterProblem, textProblem } from "../../shared/postgres/protocol/unsendable.ts";
import { type Preamble, runCheckedBatch } from "./checked-batch.ts";
import { isPoolerAddress, NEON_HOST } from "./hosts.ts";
import { runOnPortal } from "./portal.ts";
import { type HolderParts, SessionHolder } from "./session-holder.ts";
import type { WebSocketSession } from "./websocket-session.ts";
import type { NeonTarget } from "./options.ts";
import { type EncodedStatement, NO_TERMS, runHttpBatch, runHttpQuery } from "./http-query.ts";
import { blameCaller, healthCheckSecrets, resolveSecrets, type Secrets } from "./secrets.ts";
import { noSession, statementsOfScript } from "./token-script.ts";
import { type Reading, rowReader, withValues } from "./values.ts";
import { RequestSlot, type RunningRequest } from "../../shared/fetch/request-slot.ts";

/** The dependencies of a {@link NeonConnection}. */
export interface NeonConnectionParts extends HolderParts {
  /** `undefined` if they come from a function. */
  readonly secrets: Secrets | undefined;
  readonly memory: HealthCheckState;
  readonly lookups: Lookups;
}

type Send<T> = (running: RunningRequest, secrets: Secrets) => Promise<T>;

interface NeonRunOptions extends RunOptions {
  /** Whether this is an internal query, such as a health check, and not a statement of the application. */
  readonly isInternal?: boolean;
  /** Whether the rows of the answer are the answers of all statements. */
  readonly isScript?: boolean;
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
  readonly requests: RequestSlot;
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
    this.requests = new RequestSlot(parts.options.slots);
    this.#secrets = parts.secrets;
  }

  get usable(): boolean {
    return this.requests.usable;
  }

  get endedBy(): Failure | undefined {
    return this.requests.endedBy;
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
    return this.requests.running === undefined ? this.#holder?.detach() : undefined;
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
    const phase = this.requests.running?.phase;
    // Neon cancels the statement of an aborted HTTP request.
    this.requests.destroy();
    this.#holder?.destroy(phase === "sent");
  }

  async close(): Promise<void> {
    this.onLost = undefined;
    if (this.requests.running !== undefined) return this.destroy();
    if (!this.usable) return;
    this.requests.close();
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
    const { target, lookups } = this.#parts;
    const { settings, limit } = options;
    const setting = settings === undefined ? [] : [internal(settingsQuery(settings))];
    const send = (preamble?: Preamble): Promise<readonly Answer[]> =>
      this.#start(statements, async (running, secrets) => {
        const ahead = preamble?.statements.map(internal) ?? [];
        const { answers, zones } = await exchangeValues({
          statements,
          options,
          option: target.timestamp,
          temporal: target.temporal,
          zone: () => zoneOfSettings(settings?.entries) ?? zoneOfSettings(target.startup?.settings),
          isOnSession: false,
          lookups,
          running,
          ask: async (own) =>
            (await runHttpBatch(target, secrets, {
              statements: [...setting, ...own],
              terms: NO_TERMS,
            }, running))
              .slice(setting.length),
          send: async (encoded, zoneCheck) => {
            const first = zoneCheck ? [zoneCheck, ...setting] : setting;
            const own = encoded.map((one) => ({ ...one, isInternal: false, limit }));
            const all = await runHttpBatch(target, secrets, {
              ahead,
              statements: [...first, ...own],
              terms,
            }, running);
            preamble?.verify(all);
            return all.slice(ahead.length + first.length);
          },
        });
        return answers.map((one, at) =>
          withValues(one, this.#readingIn(zones[at]), { ...options, limit: limit?.at(at) })
        );
      });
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
    const { target, lookups } = this.#parts;
    const statements = [{ text, params }];
    const isOnSession = this.#holder !== undefined || needsSession(text, params, options);
    return this.#start(statements, async (running, secrets) => {
      // The values may depend on the session's zone.
      if (isOnSession && params.length > 0) await this.#getSession(undefined, running, secrets);
      const { answers, zones: [zone] } = await exchangeValues({
        statements,
        options,
        option: options.isInternal ? "utc" : target.timestamp,
        temporal: target.temporal,
        zone: () => this.#holder?.session?.timeZone ?? zoneOfSettings(target.startup?.settings),
        isOnSession,
        lookups,
        running,
        ask: (own) =>
          this.#holder?.session?.runTogether(own) ??
            runHttpBatch(target, secrets, { statements: own, terms: NO_TERMS }, running),
        send: ([encoded], zoneCheck) =>
          isOnSession
            ? this.#sendOnSession(encoded as Encoded, options, running, secrets)
            : this.#sendOverHttp([encoded as Encoded, zoneCheck], options, running, secrets),
      });
      const decode = (answer: Answer): Answer =>
        withValues(answer, this.#readingIn(zone, options), options);
      const empty = { rows: [], fields: [], rowsAffected: 0 };
      return options.isScript === true
        ? { ...empty, rows: answers.map(decode) as unknown as Row[] }
        : decode(answers.at(-1) ?? empty);
    });
  }

  /** Internal queries do not use the application's type parsers. */
  #readingIn(zone: TimeZone = UTC, { isInternal }: Partial<NeonRunOptions> = {}): Reading {
    const { types, timestamp, temporal } = this.#parts.target;
    if (isInternal) return { types: undefined, timestamp, temporal: false, zone };
    return { types, timestamp, temporal, zone };
  }

  /** Sends nothing if a statement is invalid. */
  #start<T>(statements: readonly BoundText[], send: Send<T>): Promise<T> {
    return this.requests.start(
      () => {
        for (const { text, params } of statements) {
          const problem = textProblem(text) ?? parameterProblem(params);
          if (problem !== undefined) throw problem;
        }
      },
      (_, running) =>
        this.#secrets ? send(running, this.#secrets) : this.#withSecrets(send, running),
      (thrown) => {
        const failure = blameCaller(thrown, this.#parts.target, this.#secrets, this.#isHealthCheck);
        if (failure.connection === "broken") this.#fail(failure);
        return failure;
      },
    );
  }

  async #withSecrets<T>(send: Send<T>, running: RunningRequest): Promise<T> {
    const { target, options } = this.#parts;
    const resolve = this.#isHealthCheck ? healthCheckSecrets : resolveSecrets;
    running.phase = "connecting";
    this.#secrets = await resolve(target, { ...options, signal: running.abort.signal });
    this.requests.assertUsable();
    running.phase = "sent";
    return await send(running, this.#secrets);
  }

  async #sendOverHttp(
    [encoded, zoneCheck]: readonly [Encoded, EncodedStatement | undefined],
    options: NeonRunOptions,
    running: RunningRequest,
    secrets: Secrets,
  ): Promise<readonly Answer[]> {
    const { target } = this.#parts;
    const { isInternal = false, readOnly = false, limit } = options;
    const statement = { ...encoded, isInternal, limit };
    if (readOnly || zoneCheck) {
      const statements = zoneCheck ? [zoneCheck, statement] : [statement];
      const terms = readOnly ? READ_ONLY : NO_TERMS;
      return (await runHttpBatch(target, secrets, { statements, terms }, running)).slice(-1);
    }
    try {
      return [await runHttpQuery(target, secrets, statement, running)];
    } catch (error) {
      if (!cannotRunInTransaction(error, target)) throw error;
    }
    return await this.#sendOnSession(encoded, options, running, secrets);
  }

  /** Resolves to the answers of `first`, if getting a live session has run that. */
  async #getSession(
    first: string | undefined,
    running: RunningRequest,
    secrets: Secrets,
  ): Promise<Answer[] | undefined> {
    if (this.#parts.target.authToken !== undefined) throw noSession();
    const user = { listeners: this, lost: (failure: Failure) => this.#fail(failure) };
    const options = { ...this.#parts.options, slots: this.requests.slots };
    const holder = this.#holder ??= new SessionHolder(
      { ...this.#parts, options },
      user,
      this.idleSessions,
    );
    if (holder.session?.user !== undefined) return undefined;
    running.phase = "connecting";
    const answers = await holder.prepare(first, secrets.password ?? "", running.abort.signal);
    this.requests.assertUsable();
    running.phase = "sent";
    return answers;
  }

  async #sendOnSession(
    { text, params }: Encoded,
    options: NeonRunOptions,
    running: RunningRequest,
    secrets: Secrets,
  ): Promise<readonly Answer[]> {
    const { isInternal = false, readOnly = false, limit, transfer } = options;
    if (this.#holder?.session?.user === undefined) {
      const first = readOnly || params.length > 0 ? undefined : text;
      const answers = await this.#getSession(first, running, secrets);
      if (answers !== undefined) return answers;
    }
    const session = this.#holder?.session as WebSocketSession; // set by `#getSession`
    // These rows are decoded as they arrive.
    const reading = (): Reading =>
      this.#readingIn(zoneSetBy(text, params) ?? session.timeZone, options);
    const statement: EncodedStatement = {
      text,
      params,
      isInternal,
      limit,
      readRows: limit && ((fields) => rowReader(fields, reading(), options)),
    };
    if (transfer !== undefined) {
      return await runOnPortal(
        session,
        statement,
        transfer,
        (one) => withValues(one, reading(), options),
      );
    }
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
    const wasIdle = this.requests.running === undefined;
    this.requests.end(failure);
    this.#holder?.destroy(false);
    if (wasIdle) this.onLost?.();
  }
}
