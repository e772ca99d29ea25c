/**
 * A connection backed by a postgres.js instance whose only connection is reserved. No query is sent after that
 * connection has closed, so postgres.js never silently reconnects.
 *
 * @module
 */

import { withComment } from "../../../src/statement/comment.ts";
import type postgres from "postgres";
import { zoneSetBy } from "../../shared/postgres/sql/zone-settings.ts";
import { timeZoneOf, UTC } from "../../shared/postgres/types/time-zone.ts";
import type { Role } from "../../../src/model/endpoint.ts";
import type { Failure } from "../../../src/model/failure.ts";
import type { Answer, Row, ServerWarning } from "../../../src/model/result.ts";
import type {
  Connection,
  Notice,
  Notification,
  RunOptions,
  TransactionState,
} from "../../../src/ports/connector.ts";
import { HealthChecks, type HealthCheckState } from "../../shared/postgres/admin/health-checks.ts";
import { LocalSettings, TRACKED } from "../../shared/postgres/admin/local-settings.ts";
import { mayBeRefusal } from "../../shared/postgres/admin/refusals.ts";
import { type BackendProcess, SERVER } from "../../shared/postgres/admin/server-processes.ts";
import { uncacheable } from "../../shared/postgres/config/hyperdrive.ts";
import {
  alreadyEndedFailure,
  busy,
  clientFailure,
  connectionFailure,
  copyRefused,
  noticeOf,
  unreadable,
} from "../../shared/postgres/protocol/failure.ts";
import { meaningOf } from "../../shared/postgres/config/connection-string.ts";
import { confirmSettings } from "../../shared/postgres/connecting/dropped-settings.ts";
import { SUPAVISOR } from "../../shared/postgres/connecting/supavisor.ts";
import { syncWaitWarning } from "../../shared/postgres/protocol/error-fields.ts";
import { hyperdriveFailure } from "../../shared/postgres/protocol/hyperdrive-errors.ts";
import { textProblem } from "../../shared/postgres/protocol/unsendable.ts";
import { typeQuery } from "../../shared/postgres/types/user-defined-types.ts";
import {
  endAtOnce,
  failureOf,
  fieldsOf,
  followSocket,
  newInstance,
  type PostgresJsTarget,
} from "./instance.ts";
import { IS_IDLE, stateAfter } from "./transaction-state.ts";
import { type PostgresJsResult, ValueConverter } from "./values.ts";
import { isPreparable } from "../../shared/postgres/sql/preparable.ts";
import { quietly } from "../../../src/model/quietly.ts";
import { callAndLog } from "../../../src/async/callback-errors.ts";
import { warn } from "../../shared/runtimes/print.ts";

/**
 * The most prepared statements per connection (the limit of the pooler Supavisor). postgres.js never closes a prepared
 * statement, so further statements run unprepared.
 */
const MAX_PREPARED = 100;
/**
 * Matches `CALL` and `DO`, which are never prepared. They can commit work before they fail, and postgres.js retries a
 * prepared statement after some errors, which would repeat the committed work.
 */
const MAY_COMMIT = /\b(?:call|do(?!\s+(?:nothing|update)\b))\b/i;

/** The dependencies of a {@link PostgresJsConnection}. */
export interface PostgresJsConnectionParts {
  readonly target: PostgresJsTarget;
  readonly timeoutMs: number;
  readonly memory: HealthCheckState;
  readonly isHyperdrive: boolean;
  /** Called when the socket's connect is no longer pending, also after `destroy`. */
  readonly onConnectEnded: (() => void) | undefined;
  /** Terminates a backend process through another connection, in the background. */
  readonly endSession: (process: BackendProcess) => void;
}

/** One PostgreSQL session over postgres.js. */
export class PostgresJsConnection extends HealthChecks implements Connection {
  onLost: (() => void) | undefined;
  onNotice: ((notice: Notice) => void) | undefined;
  onNotification: ((notification: Notification) => void) | undefined;
  transactionState: TransactionState = "idle";
  endedBy: Failure | undefined;
  readonly #parts: PostgresJsConnectionParts;
  readonly #instance: postgres.Sql;
  readonly #values: ValueConverter;
  readonly #settings: LocalSettings;
  /** The settings that the server has reported. */
  readonly #reported = new Map<string, string>();
  /** The settings of the rows that are being read. */
  readonly #output = { dateStyle: undefined as string | undefined, timeZone: UTC };
  readonly #prepared = new Set<string>();
  #session: postgres.Sql | undefined;
  /** The session's backend process. `undefined` behind a pooler, or if the server does not reveal it. */
  #process: BackendProcess | undefined;
  #isBusy = false;
  #hasLookedUp = false;
  /** Rejects the query that postgres.js is running. */
  #interrupt: ((failure: Failure) => void) | undefined;
  #warning: ServerWarning | undefined;

  constructor(parts: PostgresJsConnectionParts) {
    super({
      runQuery: (text, prepare, params = []) => this.run(text, params, { prepare, raw: true }),
      isInTransaction: () => this.inTransaction,
      destroy: () => this.destroy(),
      missesRefusal: () => this.isPooled,
      reportedRole: () => this.#reportedRole,
    }, parts.memory);
    const { target, timeoutMs, memory } = parts;
    const reported = this.#reported;
    this.#parts = parts;
    this.#values = new ValueConverter(target.options, this.#output);
    this.#instance = newInstance(target, {
      ...this.#values.options,
      connect_timeout: target.options.connect_timeout ?? timeoutMs / 1000,
      onclose: (_id: number, error?: unknown) => {
        parts.onConnectEnded?.();
        this.#fail(failureOf(error ?? connectionFailure("CONNECTION_CLOSED", "sent"), "sent"));
      },
      onparameter: (name: string, value: string) => {
        reported.set(name, value);
        if (name === "DateStyle") this.#output.dateStyle = value;
        callAndLog(warn, "onparameter", target.options.onparameter, name, value);
      },
      onnotice: (notice: postgres.Notice) => this.#handleNotice(notice),
      onnotify: (channel: string, payload: string, processId = 0) => {
        quietly(() => this.onNotification?.({ channel, payload, processId }));
      },
    });
    if (parts.onConnectEnded) followSocket(this.#instance, parts.onConnectEnded);
    this.#values.addSerializers(this.#instance);
    this.#settings = new LocalSettings(this.internal, memory.refusals);
  }

  /**
   * Logs in and reserves the connection. A query triggers the login, because in postgres.js 3 `reserve()` cannot open a
   * connection while `fetch_types` is off.
   */
  async open(): Promise<void> {
    const result = await this.#queryBackend();
    const [processId, server = "", isStandby] = Array.from(result?.[0] ?? [], String);
    // postgres.js cannot send the driver's pipeline test. But a standby that answers after a login at the primary shows a
    // proxy that routes each statement.
    if (isStandby === "on" && this.#reportedRole === "primary") {
      this.#parts.memory.refusals.splitsPipelines = true;
    }
    // `pg_backend_pid()` equals the process id from the login only on a direct connection: a pooler sends its own id.
    if (Number(processId) === result?.state?.pid) {
      this.#process = { processId: Number(processId), server };
    }
    if (this.usable) this.#session = await this.#instance.reserve();
    if (this.usable && this.isPooled) await this.#confirmSettings();
    if (!this.usable) throw alreadyEndedFailure(this.endedBy);
  }

  async #confirmSettings(): Promise<void> {
    const own = this.#parts.target.options.connection ?? {};
    // postgres.js also sends the URL's parameters of other libraries, which are no settings.
    const settings = Object.entries(this.#instance.options.connection)
      .filter(([name]) => name === "options" || name in own || meaningOf(name) === "setting");
    await confirmSettings(Object.fromEntries(settings), {
      isSupavisor: this.#reported.get("application_name") === SUPAVISOR,
      runQuery: this.runQuery,
      reported: (name) => this.reported(name),
    }).catch((error: unknown) =>
      Promise.reject(alreadyEndedFailure(failureOf(error, "connecting")))
    );
  }

  /**
   * Queries the backend's process id and the server's identity. Returns `undefined` if the server refuses the query.
   */
  async #queryBackend(): Promise<PostgresJsResult | undefined> {
    const { refusals } = this.#parts.memory;
    const text =
      `select pg_catalog.pg_backend_pid(), ${SERVER}, current_setting('in_hot_standby', true)`;
    let refusal: Failure | undefined;
    try {
      if (refusals.allows(text)) return await this.#instance.unsafe(text).raw();
    } catch (error) {
      refusal = failureOf(error, "sent");
      // Without reported settings it is the login that was refused: Neon's proxy does that with a mere ERROR.
      if (!mayBeRefusal(refusal) || !this.usable || this.#reported.size === 0) throw error;
    }
    await this.#instance.unsafe("select 1").raw();
    if (refusal !== undefined) refusals.note(text, refusal);
    return undefined;
  }

  get usable(): boolean {
    return this.endedBy === undefined;
  }

  get inTransaction(): boolean {
    return this.transactionState !== "idle";
  }

  get processId(): number | undefined {
    return this.#process?.processId;
  }

  /** Without a pipeline test, any address may be such a proxy. */
  get clearsByDiscard(): boolean {
    return this.#prepared.size === 0 && !this.#parts.isHyperdrive;
  }

  get mayHaveConnectQuery(): boolean {
    return this.isPooled && !this.#parts.isHyperdrive;
  }

  /** The login includes a query, and postgres.js does not tell when it only describes a statement. */
  get sentToProxy(): Connection["sentToProxy"] {
    return this.#parts.isHyperdrive ? "statement" : undefined;
  }

  get isPooled(): boolean {
    return this.#process === undefined;
  }

  /**
   * The role (primary or replica) according to the reported setting `in_hot_standby`. `undefined` behind a pooler,
   * which may replay the settings of another server.
   */
  get toldRole(): Role | undefined {
    return this.#process && this.#reportedRole;
  }

  reported(name: string): string | undefined {
    if (!TRACKED.test(name)) return undefined;
    for (const [given, value] of this.#reported) if (given.toLowerCase() === name) return value;
    return undefined;
  }

  get #reportedRole(): Role | undefined {
    const isStandby = this.#reported.get("in_hot_standby");
    return isStandby === undefined ? undefined : isStandby === "on" ? "replica" : "primary";
  }

  async run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer<R>> {
    const check = this.takeCheck();
    if (!this.usable) throw alreadyEndedFailure(this.endedBy);
    if (this.#isBusy) throw busy();
    const problem = textProblem(text);
    if (problem !== undefined) throw problem;
    if (options.settings !== undefined && this.#isCached) {
      const message =
        "holdfast/postgres-js cannot keep Hyperdrive's cache from answering a session with settings: " +
        "use holdfast/postgres, or a binding without a cache (cached: false)";
      throw clientFailure(message, "NO_SETTINGS", "sent", "usable");
    }
    if (check !== undefined) {
      return await this.runChecked(check, {
        text,
        params,
        options,
        run: (checkedText, queryOptions) => this.run<R>(checkedText, params, queryOptions),
      });
    }
    // The row type is the caller's assertion and cannot be checked.
    return await this.#settings.run(
      options,
      (queryOptions) => this.#runStatement(text, params, queryOptions),
    ) as Answer<
      R
    >;
  }

  async #runStatement(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer> {
    const isReadOnly = options.readOnly === true;
    this.#isBusy = true;
    try {
      if (isReadOnly) await this.#run("begin read only", [], { prepare: false });
      return await this.#run(text, params, options);
    } finally {
      if (isReadOnly) {
        await this.#run("rollback", [], { prepare: false }).catch(() => this.destroy());
      }
      this.#isBusy = false;
    }
  }

  destroy(reason?: Failure): void {
    if (!this.usable) return;
    this.onLost = undefined;
    if (this.#isBusy && this.#process !== undefined) this.#parts.endSession(this.#process);
    this.#fail(reason ?? connectionFailure("CONNECTION_DESTROYED", "sent"));
  }

  close(): Promise<void> {
    this.destroy();
    return endAtOnce(this.#instance);
  }

  async #run(text: string, params: readonly unknown[], options: RunOptions): Promise<Answer> {
    const { prepare, raw = false, limit } = options;
    this.#output.timeZone = timeZoneOf(this.#reported.get("TimeZone"));
    const sent = this.#values.begin(text, params, options);
    const parameters = this.#values.parameters(this.#instance, sent, options);
    this.#output.timeZone = zoneSetBy(text, params) ?? this.#output.timeZone;
    if (this.#values.hasListItems && !this.#hasLookedUp) {
      await this.#lookUp(0);
      return await this.#run(text, params, options);
    }
    const mustBeFresh = this.#isCached && options.mayBeOld !== true;
    const queryOptions = {
      prepare: !mustBeFresh && this.#shouldPrepare(sent.text, options),
      simple: !prepare && params.length === 0,
    };
    let answer: Answer;
    let unknownArray: number | undefined;
    this.#warning = undefined;
    try {
      const result = await this.#send((sql) => {
        const query = sql.unsafe(
          withComment(mustBeFresh ? uncacheable(sent.text) : sent.text, options.comment),
          parameters,
          queryOptions,
        );
        const rows = raw || this.#values.notesTexts ? query.raw() : query.values();
        return limit === undefined ? rows : rows.forEach((values: unknown, ofResult: unknown) => {
          try {
            if (this.usable) {
              this.#values.addRow(values as unknown[], ofResult as PostgresJsResult, limit);
            }
          } catch (error) {
            this.destroy(unreadable(error, "broken"));
          }
        });
      });
      answer = this.#values.answer(result, this.#warning);
      unknownArray = this.#values.unknownArrayIn(result);
    } catch (error) {
      const failure = this.#values.encodeFailure ?? this.#failureOf(error);
      if (failure.connection === "broken") this.#fail(failure);
      // After a parameter serializer throws, the transaction state has to be queried: postgres.js 3 rejects before the
      // server is ready for the next query, and postgres.js 4 aborts an open transaction.
      else if (failure.origin === "client") await this.#queryState();
      else await this.#updateState(text, undefined);
      const { missingType } = this.#values;
      if (missingType === undefined) throw failure;
      await this.#lookUp(missingType);
      return await this.#run(text, params, options);
    }
    await this.#updateState(text, answer);
    if (unknownArray !== undefined) await this.#lookUp(unknownArray);
    return answer;
  }

  /** Looks up the user-defined types, `type` among them. */
  async #lookUp(type: number): Promise<void> {
    const { rows } = await this.#run(typeQuery([type]), [], { prepare: false, raw: true });
    this.#values.learn(this.#instance, type, rows as unknown[] as string[][]); // raw rows are arrays
    this.#hasLookedUp = true;
  }

  get #isCached(): boolean {
    return this.#parts.isHyperdrive && this.#parts.target.options.cached !== false;
  }

  #failureOf(error: unknown): Failure {
    const failure = failureOf(error, "sent");
    if (!this.#parts.isHyperdrive || failure.origin !== "server") return failure;
    return hyperdriveFailure(failure, this.inTransaction) ?? failure;
  }

  /** Runs a query on the reserved connection. For a script, resolves to the result of the last statement. */
  async #send(start: (sql: postgres.Sql) => PromiseLike<unknown>): Promise<PostgresJsResult> {
    const session = this.#session;
    if (session === undefined || !this.usable) throw alreadyEndedFailure(this.endedBy);
    const results = await new Promise((resolve, reject) => {
      this.#interrupt = reject;
      start(session).then(resolve, reject);
    });
    if (!Array.isArray(results)) {
      // COPY is not supported, and postgres.js has returned a stream for it. The stream emits an error when the
      // connection ends, which would crash the process without a listener.
      (results as { on(event: "error", listener: () => void): void }).on("error", () => {});
      throw copyRefused("to");
    }
    // A script returns an array of results.
    return ("command" in results ? results : results.at(-1)) as PostgresJsResult;
  }

  #shouldPrepare(
    text: string,
    { prepare, mayStay = prepare, protocol, comment }: RunOptions,
  ): boolean {
    if (this.#parts.target.options.prepare !== true || !prepare || !mayStay) return false;
    if (protocol !== undefined || comment !== undefined || MAY_COMMIT.test(text)) return false;
    if (this.#prepared.has(text)) return true;
    if (this.#prepared.size < MAX_PREPARED && isPreparable(text)) this.#prepared.add(text);
    return this.#prepared.has(text);
  }

  async #updateState(text: string, answer: Answer | undefined): Promise<void> {
    const state = stateAfter(this.transactionState, text, answer);
    if (state === undefined) await this.#queryState();
    else this.transactionState = state;
  }

  /** Queries the transaction state. Never rejects, so that the outcome of the preceding statement is preserved. */
  async #queryState(): Promise<void> {
    try {
      const text = this.#isCached ? uncacheable(IS_IDLE) : IS_IDLE;
      const row = (await this.#send((sql) => sql.unsafe(text).raw())).at(-1);
      this.transactionState = String(row?.[0]) === "t" ? "idle" : "open";
    } catch (error) {
      const failure = failureOf(error, "sent");
      if (failure.code === "25P02") this.transactionState = "failed";
      else this.#fail(failure);
    }
  }

  #handleNotice(fields: postgres.Notice): void {
    const notice = noticeOf(fieldsOf(fields));
    this.#warning = syncWaitWarning(fieldsOf(fields)) ?? this.#warning;
    const { onnotice } = this.#parts.target.options;
    if (typeof onnotice === "function") callAndLog(warn, "onnotice", onnotice, fields);
    quietly(() => this.onNotice?.(notice));
  }

  #fail(failure: Failure): void {
    if (!this.usable) return;
    this.endedBy = failure;
    this.#interrupt?.(failure);
    void endAtOnce(this.#instance);
    if (!this.#isBusy) this.onLost?.();
  }
}
