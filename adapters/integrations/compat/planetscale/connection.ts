/**
 * `Client` and `Connection`. They extend the driver's classes, because Drizzle and Prisma test `instanceof`. The driver
 * writes each request and reads its response, so arguments, values and results are those of the installed version.
 *
 * @module
 */

import {
  Client as DriverClient,
  Connection as DriverConnection,
  type ExecutedQuery,
  type Transaction,
} from "@planetscale/database";
import type { Holdfast, Session } from "../../../../mod.ts";
import { bufferOf } from "../../../shared/web/buffer.ts";
import { clientIn } from "../statements.ts";
import { checkOwnClient, type Config, driverFetch, sessionFor, type Source } from "./clients.ts";
import { DriverSession } from "./session.ts";

/** Beside a holdfast client, which has the address, `fetch` and `buffer`. */
export type ValueConfig = Omit<
  Config,
  "url" | "host" | "username" | "password" | "fetch" | "buffer"
>;

/** Version 1 takes a text, values and options; version 2 takes no values. */
type ExecuteArguments = readonly [query: string, ...rest: unknown[]];

/** The driver's `Client`, whose statements and transactions each have a new session. */
export class Client extends DriverClient {
  readonly #db: Source["db"];

  /** In place of the configuration it takes a client or a session of `holdfast/planetscale`. */
  constructor(target: Config | Holdfast | Session, values?: ValueConfig) {
    const { db, config } = sourceOf(target, values);
    super(config);
    this.#db = db;
  }

  override connection(): Connection {
    return this.#db ? new Connection(this.#db, this.config) : new Connection(this.config);
  }

  // Not declared as a method, so that it keeps the overloads of the installed version.
  static {
    this.prototype.execute = async function (this: Client, ...given: ExecuteArguments) {
      const session = new DriverSession({ vitess: undefined });
      try {
        return await execute({ db: this.#db, config: this.config }, session, given);
      } finally {
        await session.end();
      }
    };
  }
}

/** The driver's `Connection`, whose statements share a session. It needs no closing. */
export class Connection extends DriverConnection {
  readonly #source: Source;
  #session = new DriverSession({ vitess: null });

  /** In place of the configuration it takes a client or a session of `holdfast/planetscale`. */
  constructor(target: Config | Holdfast | Session, values?: ValueConfig) {
    const source = sourceOf(target, values);
    super(source.config);
    this.#source = source;
  }

  /** Runs `work` once, in a transaction of a new session. A failed ROLLBACK does not replace the error of `work`. */
  override async transaction<T>(work: (tx: Transaction) => Promise<T>): Promise<T> {
    const session = new DriverSession({ vitess: null });
    const tx = { execute: (...given: ExecuteArguments) => execute(this.#source, session, given) };
    try {
      await tx.execute("BEGIN");
      // The driver exports only the type of this class, which has a private field.
      const value = await work(tx as unknown as Transaction);
      await tx.execute("COMMIT");
      return value;
    } catch (error) {
      if (session.isInTransaction) await tx.execute("ROLLBACK").catch(() => {});
      throw error;
    } finally {
      await session.end();
    }
  }

  /** Begins a new session. An open transaction is rolled back. */
  override async refresh(): Promise<void> {
    const fresh = new DriverSession({ vitess: null }), old = this.#session;
    await driverOn(this.#source, fresh).refresh();
    // The application's connector may have to set up its sessions, as by `use @replica`.
    if (this.#source.db) fresh.state.vitess = null;
    this.#session = fresh;
    await old.end();
  }

  static {
    this.prototype.execute = function (this: Connection, ...given: ExecuteArguments) {
      return execute(this.#source, this.#session, given);
    };
  }
}

/** Creates a `Connection`. In place of the configuration it takes a client or a session of `holdfast/planetscale`. */
export function connect(target: Config | Holdfast | Session, values?: ValueConfig): Connection {
  return new Connection(target, values);
}

function sourceOf(target: Config | Holdfast | Session, values?: ValueConfig): Source {
  const db = clientIn(target, "mysql");
  if (!db) return { db, config: values ? { ...target as Config, ...values } : target as Config };
  checkOwnClient(db, values ?? {});
  return { db, config: values ?? {} };
}

async function execute(
  source: Source,
  session: DriverSession,
  given: ExecuteArguments,
): Promise<ExecutedQuery<never>> {
  const connection = driverOn(source, session, given);
  const result = await connection.execute<never>(...given as [string]);
  const { as, cast } = (given[2] ?? {}) as { readonly as?: string; readonly cast?: unknown };
  if (as === "array" && cast === undefined) useBuffers(result);
  return result;
}

/** Drizzle 0.x reads these types as text from a `Buffer`, and as the digits 0 and 1 from other bytes. */
function useBuffers({ fields, rows }: ExecutedQuery<unknown[]>): void {
  for (const [at, { type }] of fields.entries()) {
    if (type !== "BINARY" && type !== "VARBINARY") continue;
    for (const row of rows) if (row[at] instanceof Uint8Array) row[at] = bufferOf(row[at]);
  }
}

/** A connection of the driver for one request, which goes through holdfast. */
function driverOn(
  source: Source,
  session: DriverSession,
  [text, values]: Partial<ExecuteArguments> = [],
): DriverConnection {
  // The application's own `format` may put any SQL into the text.
  const template = Reflect.get(source.config, "format") ? undefined : text;
  const fetch = driverFetch((request, { query }) =>
    session.send(sessionFor(source, request), { query, template, values })
  );
  return new DriverConnection({ ...source.config, fetch });
}
