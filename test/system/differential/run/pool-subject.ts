/**
 * An application over a `pg.Pool`: that of `pg`, or that of `holdfast/pg`.
 *
 * @module
 */

import { Client as NeonClient } from "@neondatabase/serverless";
import pg from "pg";
import Cursor from "pg-cursor";
import { until } from "../../../support/cluster/mod.ts";
import type { Characteristics, Program, Tenant } from "../program.ts";
import type { Bound } from "./bind.ts";
import { LIMITS } from "./operator.ts";
import type { Answer, Client, Queryable, Subject, Transaction } from "./subject.ts";
import { commented } from "../../../support/comments.ts";

export interface PoolSubjectOptions {
  readonly program: Program;
  readonly makePool: (options: { max: number; query_timeout?: number }) => pg.Pool;
  /** Every session is reset after its use, which is what holdfast's own methods promise. */
  readonly resets: boolean;
  /** Absent: by transactions with `set local`. */
  readonly as?: Subject["as"];
  readonly onClose?: () => Promise<void>;
}

export class PoolSubject implements Subject {
  readonly heard: string[] = [];
  readonly stateless: Queryable;
  /** The clients of both pools that have not lost or closed their connection. */
  readonly clients: Set<pg.PoolClient> = new Set();
  readonly #options: PoolSubjectOptions;
  readonly #pool: pg.Pool;
  readonly #pools: readonly pg.Pool[];
  readonly #checkedOut = new Set<pg.PoolClient>();
  /** What follows each `begin`. Each is sent alone, because pgpool-II sends a text of several to the primary only. */
  #setLocal: readonly string[] = [];

  constructor(options: PoolSubjectOptions) {
    const { program: { limit, onConnect }, makePool } = options;
    const timeout = limit === "query_timeout" ? { query_timeout: LIMITS[limit] } : {};
    const forBursts = makePool({ max: 5, ...timeout });
    this.#options = options;
    this.#pool = makePool({ max: 5, ...timeout });
    this.#pools = [this.#pool, forBursts];
    this.stateless = { query: (bound) => this.#queryOn(forBursts, bound) };
    for (const pool of this.#pools) {
      pool.on("error", noop).on("connect", (client) => this.#follow(client));
      pool.on("release", (error, client) => void (error && this.clients.delete(client)));
    }
    if (onConnect !== undefined) {
      this.#pool.on("connect", (client) => void client.query(onConnect).catch(noop));
    }
  }

  protected get hasTenant(): boolean {
    return this.#setLocal.length > 0;
  }

  async query(bound: Bound): Promise<Answer[]> {
    if (!this.#options.resets) return await this.#queryOn(this.#pool, bound);
    if (this.hasTenant) return await this.batch([bound], {});
    const client = await this.#checkOut(false);
    try {
      return await client.query(bound);
    } finally {
      await client.release(false);
    }
  }

  async as(tenant: Tenant, work: () => Promise<void>): Promise<void> {
    if (this.#options.as !== undefined) return await this.#options.as(tenant, work);
    const { role, settings } = tenant;
    this.#setLocal = Object.entries({ ...settings, ...(role && { role }) }).map(([name, value]) =>
      `set local ${name} = ${name === "search_path" ? value : pg.escapeLiteral(value)}`
    );
    await work().finally(() => this.#setLocal = []);
  }

  /** As `pool.query`, which closes the client after an error. */
  async #queryOn(pool: pg.Pool, bound: Bound): Promise<Answer[]> {
    if (!this.hasTenant) return answersOf(await pool.query({ ...bound }));
    const client = await pool.connect();
    try {
      for (const text of ["begin", ...this.#setLocal]) await client.query(text);
      const answers = answersOf(await client.query({ ...bound }));
      await client.query("commit");
      client.release();
      return answers;
    } catch (error) {
      client.release(true);
      throw error;
    }
  }

  connect(): Promise<Client> {
    return this.#checkOut(true);
  }

  async transaction(
    work: (tx: Transaction) => Promise<void>,
    { isolation, readOnly }: Characteristics,
  ): Promise<void> {
    const client = await this.#checkOut(false);
    const send = (text: string): Promise<Answer[]> =>
      client.query({ text: commented(text, this.#options.program.comments), values: [] });
    let isBroken = false;
    const tx: Transaction = {
      query: (bound) => client.query(bound),
      // One after the other: that is what savepoints side by side have to amount to.
      async savepoints(works) {
        for (const each of works) {
          await each(async (inside) => {
            await send("savepoint s");
            try {
              await inside(tx);
              await send("release s");
            } catch (error) {
              await send("rollback to s").then(() => send("release s")).catch(noop);
              throw error;
            }
          });
        }
      },
    };
    try {
      const level = isolation === undefined ? "" : ` isolation level ${isolation}`;
      await send(`begin${level}${readOnly ? " read only" : ""}`);
      for (const text of this.#setLocal) await send(text);
      await work(tx);
      const [end] = await send("commit");
      if (end?.command !== "COMMIT") throw new Error(ROLLED_BACK);
    } catch (error) {
      isBroken = await send("rollback").then(() => false, () => true);
      throw error;
    } finally {
      await client.release(isBroken);
    }
  }

  async batch(statements: readonly Bound[], options: Characteristics): Promise<Answer[]> {
    const answers: Answer[] = [];
    await this.transaction(async (tx) => {
      for (const bound of statements) answers.push(...(await tx.query(bound)).slice(-1));
    }, options);
    return answers;
  }

  async close(): Promise<void> {
    for (const client of this.#checkedOut) client.release(true);
    await Promise.all(this.#pools.map((pool) => pool.end()));
    await this.#options.onClose?.();
  }

  #follow(client: pg.PoolClient): void {
    this.clients.add(client);
    for (const event of ["error", "end"] as const) {
      client.on(event as "end", () => this.clients.delete(client));
    }
    if (!this.#options.resets) this.#listen(client);
  }

  #listen(client: pg.PoolClient): void {
    client.on("notification", ({ channel, payload }) => this.heard.push(`${channel}: ${payload}`));
    if (!this.#options.program.hearsNotices) return;
    client.on("notice", ({ code, message }) => this.heard.push(`notice ${code}: ${message}`));
  }

  /** `isReserved`: of holdfast's own methods, only a reserved connection has listeners. */
  async #checkOut(isReserved: boolean): Promise<Client> {
    const { resets } = this.#options;
    const client = await this.#pool.connect();
    this.#checkedOut.add(client);
    if (resets && isReserved) this.#listen(client);
    const giveBack = (destroys: boolean): void => {
      if (this.#checkedOut.delete(client)) client.release(destroys);
    };
    return {
      get processId() {
        return Reflect.get(client, "processID");
      },
      get isInTransaction() {
        return client.getTransactionStatus() !== "I";
      },
      query: async (bound) => {
        if (!this.#checkedOut.has(client)) throw new Error("Connection terminated");
        try {
          if (bound.pieces !== undefined) return await readPieces(client, bound, bound.pieces);
          return answersOf(await client.query({ ...bound }));
        } catch (error) {
          const { severity, message } = error as pg.DatabaseError;
          // The statement of `pg` is still running, so the client is of no use.
          if (message === TIMED_OUT) giveBack(true);
          // The next error of `pg` depends on whether it has seen the socket close.
          if (severity === "FATAL" && isBare(client)) {
            await until(() => !this.clients.has(client), { what: "the client's end", everyMs: 1 });
          }
          throw error;
        }
      },
      release: async (destroys) => {
        if (resets && !destroys && this.#checkedOut.has(client)) {
          await client.query("").catch(noop);
          client.removeAllListeners("notice").removeAllListeners("notification");
          if (client.getTransactionStatus() !== "I") await client.query("rollback").catch(noop);
          await client.query("discard all").catch(noop);
        }
        giveBack(destroys);
      },
    };
  }
}

export const TIMED_OUT = "Query read timeout";
export const ROLLED_BACK = "The commit rolled back";

/** Reads the first rows through a cursor, and closes it. */
async function readPieces(
  client: pg.PoolClient,
  { text, values }: Bound,
  pieces: readonly number[],
): Promise<Answer[]> {
  // pg-cursor 2.22 throws out of the event loop if it gets a second error before it was submitted, also over `pg`.
  const { connection } = client;
  const cursor = Object.assign(new Cursor<object>(text, values), { connection });
  // It also ignores an error that follows its last row, such as that of a deferred constraint, and never answers.
  let refuse: (error: unknown) => void = noop;
  const refusal = new Promise<never>((_, reject) => {
    refuse = (error) => Reflect.get(cursor, "state") === "done" && reject(error);
  });
  const close = (): void => refuse(new Error("Connection terminated"));
  const stop = (): unknown => connection.off("errorMessage", refuse).off("end", close);
  connection.on("errorMessage", refuse).on("end", close);
  cursor.once("end", stop);
  client.query(cursor);
  const answers: Answer[] = [];
  try {
    for (const size of pieces) {
      const rows = await Promise.race([cursor.read(size), refusal]);
      answers.push({ command: null, rowCount: null, fields: [], rows });
    }
    await Promise.race([cursor.close(), refusal]);
    return answers;
  } finally {
    stop();
  }
}

export function answersOf(result: pg.QueryResult | pg.QueryResult[]): Answer[] {
  return [result].flat().map(({ command, rowCount, fields, rows }) => ({
    command,
    rowCount,
    fields: fields.map((field) => ({ ...field })),
    rows,
  }));
}

function isBare(client: pg.PoolClient): boolean {
  return client.connection instanceof pg.Connection || client instanceof NeonClient;
}

function noop(): void {}
