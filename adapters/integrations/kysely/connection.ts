/**
 * Implements Kysely's `DatabaseConnection`. Kysely acquires such an object for every statement, so a real connection is
 * reserved only when a statement needs session state, such as a transaction, a lock or a setting. Until then, each
 * statement is routed and retried independently. A statement that needs such state and has its connection alone is refused.
 *
 * @module
 */

import type { CompiledQuery, DatabaseConnection, QueryResult, TransactionSettings } from "kysely";
import {
  classify,
  type QueryOptions,
  type RawRow,
  type ReservedConnection,
  type Result,
  type Session,
  UsageError,
} from "../../../mod.ts";
import { stream } from "../../../src/streaming/stream.ts";
import { runsCode } from "../../../src/statement/classify.ts";
import { beginsQuery } from "../../../src/statement/keywords.ts";
import { firstWord } from "../../../src/statement/lexer.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { PgTypes } from "../../shared/postgres/types/pg-values.ts";
import {
  kyselyAdvice,
  loneProblem,
  ReleaseCheck,
} from "../../shared/query-builders/lone-statement.ts";
import {
  columnParsers,
  parametersOf,
  type PgColumnParser,
  rawOptions,
  rowsOf,
} from "../../shared/query-builders/pg-rows.ts";
import { MAX_TIMEOUT_MS, timeoutOf } from "../../shared/query-builders/session.ts";
import { purposeOf } from "./purpose.ts";
import { type ConvertibleResult, mysqlResult, pgResult } from "./results.ts";

/**
 * Matches functions that return the server's id for the connection. The caller may use the id to cancel later
 * statements, so those must run on the same connection.
 */
const CONNECTION_ID_CALL = /\b(?:pg_backend_pid|connection_id)\s*\(/i;
/**
 * Matches functions that wait for an advisory lock. The wait may last as long as another process's migrations, so these
 * statements are exempt from the client's timeout. PostgreSQL's `lock_timeout` still applies.
 */
const ADVISORY_LOCK_CALL = /\b(?:pg_advisory_lock|get_lock)\s*\(/i;

const PARSED: QueryOptions = { raw: false };
const UNPARSED: QueryOptions = { raw: true };
const PG_VALUES = /* @__PURE__ */ rawOptions("all");

export class HoldfastConnection implements DatabaseConnection {
  /** Whether Kysely's `Migrator` holds its lock on this connection. Statements then have no default timeout. */
  isMigrating = false;
  readonly #session: () => Session;
  readonly #types: PgTypes | undefined;
  /** The reserved connection, once a statement has needed one. All later statements use it until `release()`. */
  #reserved: Promise<ReservedConnection> | undefined;
  /** Cancels the statement that is running, if Kysely was given a signal for it. */
  #running: AbortController | undefined;
  /** The options with which Kysely has asked for this connection. */
  readonly #acquiredWith: object | undefined;
  /** Set where only the release shows whether a statement had the connection alone. */
  #releaseCheck: ReleaseCheck | undefined;

  constructor(session: () => Session, types: PgTypes | undefined, options: object | undefined) {
    this.#acquiredWith = options;
    this.#session = session;
    this.#types = types;
  }

  /** Runs a statement on the reserved connection if one exists or is needed, and otherwise with normal routing. */
  async executeQuery<R>(
    { sql, parameters }: CompiledQuery,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<QueryResult<R>> {
    // Kysely's signal is not forwarded: by Kysely's contract, an aborted statement keeps running on the server unless
    // Kysely calls `cancelQuery` or `killSession`.
    this.#running = options?.signal === undefined ? undefined : new AbortController();
    try {
      const session = this.#session();
      const isMysql = session.dialect === "mysql";
      const params = isMysql ? parameters.map((value) => value ?? null) : parametersOf(parameters);
      let how = isMysql ? PARSED : this.#types === undefined ? PG_VALUES : UNPARSED;
      if (this.#running !== undefined) how = { signal: this.#running.signal, ...how };
      if (this.isMigrating) how = { ...how, timeoutMs: timeoutOf(session) };
      let result: ConvertibleResult<never> | undefined;
      if (this.#reserved === undefined && !this.#needsSession(session, sql, options)) {
        try {
          result = await session.query(sql, params, how);
        } catch (error) {
          // `session.query` rejects statements such as BEGIN without sending them. Run those on a reserved connection.
          if (!(error instanceof UsageError) || error.executed !== "no") throw error;
        }
      }
      if (result === undefined) {
        if (ADVISORY_LOCK_CALL.test(sql)) how = { ...how, timeoutMs: MAX_TIMEOUT_MS };
        if (this.#reserved === undefined) this.#refuseIfAlone(session["~planOf"](sql), options);
        result = await this.#runReserved(sql, params, how);
      }
      return isMysql
        ? mysqlResult<R>(result)
        : pgResult<R>(result, columnParsers(result.fields, this.#types));
    } finally {
      this.#running = undefined;
    }
  }

  /** Throws if the release would end what the statement is sent for. */
  #refuseIfAlone(plan: Plan, options: object | undefined): void {
    const problem = loneProblem(plan);
    if (problem === undefined || this.isMigrating) return;
    const purpose = purposeOf(this.#acquiredWith, options);
    if (purpose === "statement") throw new UsageError(`${problem}. ${adviceFor(plan)}`);
    if (purpose === "unknown") this.#releaseCheck = new ReleaseCheck(adviceFor);
  }

  async #runReserved(
    text: string,
    params: readonly unknown[],
    options: QueryOptions,
  ): Promise<Result<never>> {
    const reserved = await this.#reserve();
    const send = () => reserved.query<never>(text, params, options);
    if (!this.#releaseCheck) return await send();
    return await this.#releaseCheck.run(this.#session()["~planOf"](text), send, (result) => ({
      rows: result.rows,
      count: result.rowsAffected,
      query: async (question) => (await reserved.query(question)).rows,
    }));
  }

  /** Whether later statements may need the same connection as this statement, for example because it takes a lock. */
  #needsSession(session: Session, text: string, options: object | undefined): boolean {
    const { loss, classification } = session["~planOf"](text);
    if (loss !== undefined || CONNECTION_ID_CALL.test(text)) return true;
    // A function may set a role for the rest of `connection()`, and for no other caller.
    return this.#acquiredWith !== undefined && runsCode(classification) &&
      purposeOf(this.#acquiredWith, options) === "connection";
  }

  /**
   * Yields the rows in chunks. A read-only query on PostgreSQL is streamed. For any other statement
   * the whole result is fetched first.
   */
  async *streamQuery<R>(
    query: CompiledQuery,
    chunkSize: number = 1,
    options?: { readonly signal?: AbortSignal | undefined },
  ): AsyncIterableIterator<QueryResult<R>> {
    const size = Math.max(1, Math.floor(chunkSize));
    if (this.#session().dialect === "postgres" && isPlainRead(query.sql)) {
      yield* this.#stream<R>(query, size);
      return;
    }
    const { rows } = await this.executeQuery<R>(query, options);
    for (let at = 0; at < rows.length; at += size) yield { rows: rows.slice(at, at + size) };
  }

  /** It does not call `session.stream`, which a client of `holdfast/core` may lack. */
  async *#stream<R>(
    { sql, parameters }: CompiledQuery,
    size: number,
  ): AsyncGenerator<QueryResult<R>> {
    this.#releaseCheck = undefined;
    const reserved = await this.#reserved;
    // Other statements can run in the loop only if the transaction began before the stream.
    const begins = reserved?.transactionState === "idle";
    let fields: Result["fields"] = [], parsers: readonly PgColumnParser[] = [];
    const onOpen = (first: Result) => {
      fields = first.fields;
      parsers = columnParsers(fields, this.#types);
    };
    const host = { ...(reserved ?? this.#session())["~transferHost"], onOpen };
    const rows: RawRow[] = [];
    // The caller declares the row type `R`, which is not checked at run time.
    const chunk = () => ({ rows: rowsOf(fields, rows.splice(0), parsers) as R[] });
    try {
      if (begins) await reserved.query("begin read only");
      for await (
        const row of stream<RawRow>(host, sql, parametersOf(parameters), {
          raw: true,
          ...reserved && { idleTimeoutMs: 0 },
        })
      ) {
        if (rows.push(row) === size) yield chunk();
      }
      if (rows.length > 0) yield chunk();
    } finally {
      // An error of the cleanup would mask that of the stream.
      if (begins) await reserved.query("rollback").catch(() => undefined);
    }
  }

  async begin({ isolationLevel, accessMode }: TransactionSettings): Promise<void> {
    this.#releaseCheck = undefined;
    const isOnly = !this.#reserved && purposeOf(this.#acquiredWith, undefined) === "statement";
    const reserved = await this.#reserve(accessMode === "read only");
    const level = isolationLevel === undefined ? "" : ` isolation level ${isolationLevel}`;
    const access = accessMode === undefined ? "" : ` ${accessMode}`;
    if (this.#session().dialect === "postgres") {
      await reserved["~begin"](`start transaction${level}${access}`, isOnly);
      return;
    }
    // In MySQL the isolation level must be set before the transaction starts.
    if (level !== "") await reserved.query(`set transaction${level}`);
    await reserved.query(`start transaction${access}`);
  }

  async commit(): Promise<void> {
    const reserved = await this.#reserved;
    const limit = this.isMigrating ? { timeoutMs: timeoutOf(this.#session()) } : undefined;
    await reserved?.query("commit", undefined, limit);
  }

  /**
   * Rolls back the transaction. If ROLLBACK fails, the connection is closed, which also discards the transaction. That
   * failure is not thrown, so the caller sees the error that caused the rollback.
   */
  async rollback(): Promise<void> {
    const reserved = await this.#reserved;
    await reserved?.query("rollback").catch(() => reserved.release(true));
  }

  /** Cancels the running statement. Kysely calls this for `inflightQueryAbortStrategy: "cancel query"`. */
  cancelQuery(): Promise<void> {
    this.#running?.abort();
    return Promise.resolve();
  }

  /**
   * Cancels the running statement and closes the reserved connection. Kysely calls this for
   * `inflightQueryAbortStrategy: "kill session"`.
   */
  async killSession(): Promise<void> {
    this.#running?.abort();
    await (await this.#reserved)?.release(true);
  }

  /** Releases the reserved connection without waiting. Its session state is reset before the pool reuses it. */
  release(): void {
    void this.#reserved?.then((reserved) => reserved.release());
    this.#reserved = undefined;
    this.#releaseCheck?.throwIfUnused();
  }

  #reserve(readOnly: boolean = false): Promise<ReservedConnection> {
    if (this.#reserved !== undefined) return this.#reserved;
    const reserved = this.#session().reserve({ readOnly });
    this.#reserved = reserved;
    reserved.catch(() => this.#reserved = undefined);
    return reserved;
  }
}

function adviceFor(plan: Plan): string {
  return `With Kysely, ${kyselyAdvice(plan)}`;
}

/** Whether the statement is a query that a cursor can run in a read-only transaction. */
function isPlainRead(text: string): boolean {
  if (!beginsQuery(firstWord(text, "postgres"))) return false;
  const { intent, callsUnknown } = classify(text);
  return intent === "read" && callsUnknown !== true;
}
