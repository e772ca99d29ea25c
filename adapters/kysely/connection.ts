/**
 * Kysely's connection. Kysely asks for one for every statement, so it is no connection of the database until a statement
 * needs that: a transaction, a lock, a setting. Up to there each statement is routed and retried by itself.
 *
 * @module
 */

import type { CompiledQuery, DatabaseConnection, QueryResult, TransactionSettings } from "kysely";
import {
  classify,
  type QueryOptions,
  type RawRow,
  type ReservedConnection,
  type Session,
  UsageError,
} from "../../mod.ts";
import type { PgTypes } from "../postgres/types/pg-values.ts";
import {
  parametersOf,
  rawOptions,
  type Reader,
  readersOf,
  rowsOf,
} from "../query-builders/pg-rows.ts";
import { MAX_TIMEOUT_MS } from "../query-builders/session.ts";
import { type Answered, mysqlResult, pgResult } from "./results.ts";

/** A function that tells which session of the database it is: a caller may want to cancel what that runs. */
const NAMES_SESSION = /\b(?:pg_backend_pid|connection_id)\s*\(/i;
/** It waits for others, perhaps for as long as their migrations take; `lock_timeout` limits it. */
const WAITS = /\b(?:pg_advisory_lock|get_lock)\s*\(/i;

const PARSED: QueryOptions = { raw: false };
const TEXTS: QueryOptions = { raw: true };
const PG_VALUES = /* @__PURE__ */ rawOptions("all");

export class HoldfastConnection implements DatabaseConnection {
  readonly #session: () => Session;
  readonly #types: PgTypes | undefined;
  /** The connection that a statement has needed, kept until it is released. */
  #reserved: Promise<ReservedConnection> | undefined;
  /** Cancels the statement that is running, if Kysely was given a signal for it. */
  #running: AbortController | undefined;

  constructor(session: () => Session, types: PgTypes | undefined) {
    this.#session = session;
    this.#types = types;
  }

  async executeQuery<R>(
    { sql, parameters }: CompiledQuery,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<QueryResult<R>> {
    // By its own words Kysely lets a statement finish whose signal has fired, unless it calls `cancelQuery`.
    this.#running = options?.signal === undefined ? undefined : new AbortController();
    try {
      const session = this.#session();
      if (session.dialect === "mysql") {
        const values = parameters.map((value) => value ?? null);
        return mysqlResult<R>(await this.#send(session, sql, values, PARSED));
      }
      const how = this.#types === undefined ? PG_VALUES : TEXTS;
      const answer = await this.#send<RawRow>(session, sql, parametersOf(parameters), how);
      return pgResult<R>(answer, readersOf(answer.fields, this.#types));
    } finally {
      this.#running = undefined;
    }
  }

  /** Runs a statement where it has to be: on the connection that is kept, or on any. */
  async #send<R>(
    session: Session,
    text: string,
    params: readonly unknown[],
    how: QueryOptions,
  ): Promise<Answered<R>> {
    const signal = this.#running?.signal;
    const options = signal === undefined ? how : { signal, ...how };
    if (this.#reserved === undefined && !this.#needsSession(session, text)) {
      try {
        return await session.query<R>(text, params, options);
      } catch (error) {
        // A text that begins a transaction is refused before anything is sent.
        if (!(error instanceof UsageError) || error.executed !== "no") throw error;
      }
    }
    const reserved = await this.#reserve();
    return await reserved.query<R>(
      text,
      params,
      WAITS.test(text) ? { ...options, timeoutMs: MAX_TIMEOUT_MS } : options,
    );
  }

  /** Whether later statements may rely on the session of this one, such as on a lock that it takes. */
  #needsSession(session: Session, text: string): boolean {
    return NAMES_SESSION.test(text) || session.needsSession(text);
  }

  /** Reads a `select` on PostgreSQL through a cursor; everything else has come as a whole. */
  async *streamQuery<R>(
    query: CompiledQuery,
    chunkSize: number = 1,
    options?: { readonly signal?: AbortSignal | undefined },
  ): AsyncIterableIterator<QueryResult<R>> {
    const size = Math.max(1, Math.floor(chunkSize));
    if (this.#session().dialect === "postgres" && isPlainRead(query.sql)) {
      yield* this.#readCursor<R>(query, size);
      return;
    }
    const { rows } = await this.executeQuery<R>(query, options);
    for (let at = 0; at < rows.length; at += size) yield { rows: rows.slice(at, at + size) };
  }

  async *#readCursor<R>(query: CompiledQuery, size: number): AsyncGenerator<QueryResult<R>> {
    const kept = await this.#reserved;
    const connection = kept ?? await this.#session().reserve({ readOnly: true });
    const begins = connection.transactionState === "idle";
    try {
      // A cursor ends with its transaction.
      if (begins) await connection.query("begin read only");
      await connection.query(
        `declare holdfast_stream no scroll cursor for ${query.sql}`,
        parametersOf(query.parameters),
        { raw: true },
      );
      let readers: readonly Reader[] | undefined;
      for (;;) {
        const { fields, rows } = await connection.query<RawRow>(
          `fetch ${size} from holdfast_stream`,
          [],
          { raw: true },
        );
        if (rows.length === 0) return;
        readers ??= readersOf(fields, this.#types);
        // Kysely's user says what his rows are.
        yield { rows: rowsOf(fields, rows, readers) as R[] };
        if (rows.length < size) return;
      }
    } finally {
      if (kept === undefined) void connection.release();
      // The stream's own error says more than one of clearing up after it.
      else await kept.query(begins ? "rollback" : "close holdfast_stream").catch(() => undefined);
    }
  }

  async begin({ isolationLevel, accessMode }: TransactionSettings): Promise<void> {
    const reserved = await this.#reserve(accessMode === "read only");
    const level = isolationLevel === undefined ? "" : ` isolation level ${isolationLevel}`;
    const access = accessMode === undefined ? "" : ` ${accessMode}`;
    if (this.#session().dialect === "postgres") {
      await reserved.begin(`start transaction${level}${access}`);
      return;
    }
    // MySQL takes the isolation level before the transaction.
    if (level !== "") await reserved.query(`set transaction${level}`);
    await reserved.query(`start transaction${access}`);
  }

  async commit(): Promise<void> {
    const reserved = await this.#reserved;
    const answer = await reserved?.query("commit");
    // PostgreSQL answers ROLLBACK, and no error, where a statement had failed.
    if (answer?.command !== "ROLLBACK") return;
    throw new UsageError(
      "The transaction was rolled back, not committed: a statement in it had failed, and the error was not " +
        "thrown on. Use a savepoint around what may fail",
    );
  }

  /** Never rejects: the caller gets the error that led here, and without its connection nothing is kept either. */
  async rollback(): Promise<void> {
    const reserved = await this.#reserved;
    await reserved?.query("rollback").catch(() => reserved.release(true));
  }

  /** `inflightQueryAbortStrategy: "cancel query"`. */
  cancelQuery(): Promise<void> {
    this.#running?.abort();
    return Promise.resolve();
  }

  /** `inflightQueryAbortStrategy: "kill session"`. */
  async killSession(): Promise<void> {
    this.#running?.abort();
    await (await this.#reserved)?.release(true);
  }

  /** Nobody waits for it: what the connection's session has left is cleared before anybody else gets it. */
  release(): void {
    void this.#reserved?.then((reserved) => reserved.release());
    this.#reserved = undefined;
  }

  #reserve(readOnly: boolean = false): Promise<ReservedConnection> {
    if (this.#reserved !== undefined) return this.#reserved;
    const reserved = this.#session().reserve({ readOnly });
    this.#reserved = reserved;
    reserved.catch(() => this.#reserved = undefined);
    return reserved;
  }
}

/** Whether a cursor can read it, in a transaction that allows no writes. */
function isPlainRead(text: string): boolean {
  if (!/^[\s(]*(?:select|with|values|table)\b/i.test(text)) return false;
  const { intent, callsUnknown } = classify(text);
  return intent === "read" && callsUnknown !== true;
}
