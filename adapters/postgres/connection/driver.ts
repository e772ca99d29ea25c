/**
 * postgres.js, one instance per connection, on a line that is ours.
 *
 * It does what it does well: the encoding of values, and the first run of every statement.
 * What it does badly when a server dies (reconnect, poison its slot, hand the next statement an old
 * error, crash) all begins with its hearing that the socket closed. It
 * never hears it: its "socket" is a {@link Port}, and after the line's death nobody calls it again.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import postgres from "postgres";
import type { Parsers, Serializers } from "../types/array-types.ts";
import { columnValues } from "./sql/column-values.ts";
import { lineFailure } from "../protocol/failure.ts";
import { textFor } from "../types/parameter-text.ts";
import { BYTEA, SIGNED_INTEGERS } from "../types/type-oids.ts";
import type { Account } from "../protocol/authentication.ts";
import { FLUSH, SYNC } from "../protocol/frames.ts";
import type { Target } from "../config/options.ts";
import type { Transforms } from "./statements/read-rows.ts";
import { hasFakeTimers } from "../../runtimes/fake-timers.ts";
import { withoutFakeTimers } from "./driver-timers.ts";
import { transformOf } from "./statements/proto-column.ts";
import { hint, type Writing } from "./statements/prepared-statement.ts";

/** What postgres.js describes of a statement it ran. */
export interface Described {
  readonly types?: unknown;
}

/** What it resolves a statement with; a script resolves with a plain array of these. */
export type DriverResult = unknown[] & {
  readonly statement?: Described;
};

/** How it is to send a statement. */
export interface DriverOptions {
  readonly prepare: boolean;
  /** One simple query message, which may hold several statements. */
  readonly simple: boolean;
  /** Rows are wanted as texts, unread; texts among the parameters go as they are. */
  readonly raw?: boolean;
}

export const SCRIPT: DriverOptions = { prepare: false, simple: true };
export const PREPARED: DriverOptions = { prepare: true, simple: false };
export const UNNAMED: DriverOptions = { prepare: false, simple: false };

/** Takes what postgres.js wants to send. */
export interface Sink {
  write(bytes: Buffer): void;
  /** It wants the line cut. */
  cut(): void;
}

/** ReadyForQuery, outside a transaction. */
const READY = Buffer.from([90, 0, 0, 0, 5, 73]);

/** The part of a socket that postgres.js uses, deaf to everything but data. */
class Port {
  readonly #sink: Sink;
  deliver: ((bytes: Buffer) => void) | undefined;
  readonly readyState = "open";
  /** Whether a Sync, or a simple query, was the last it has written of the statement. */
  isSynced = true;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  on(event: string, listener: (bytes: Buffer) => void): this {
    if (event !== "data") return this;
    this.deliver = listener;
    return this;
  }

  once(): this {
    return this;
  }

  removeListener(): this {
    return this;
  }

  removeAllListeners(): this {
    return this;
  }

  write(bytes: Buffer): boolean {
    // Only its startup message has no type. It comes before its first statement, when the login is long over.
    if (bytes[0] === 0) {
      void Promise.resolve().then(() => withoutFakeTimers(() => this.deliver?.(READY)));
      return true;
    }
    this.isSynced = !bytes.subarray(-FLUSH.length).equals(FLUSH);
    this.#sink.write(bytes);
    return true;
  }

  end(): void {
    this.#sink.cut();
  }

  destroy(): void {
    this.#sink.cut();
  }

  // COPY, which is refused, is all that would ask for these.
  pause(): void {}
  resume(): void {}
}

/** With it postgres.js writes its startup message, which is never sent, at once and without a timer. */
const STARTUP_PADDING = " ".repeat(1_024);

/** Options of postgres.js that its types do not mention. */
interface Untyped {
  readonly socket: () => Promise<Port>;
  readonly no_subscribe: boolean;
  readonly max_pipeline: number;
  readonly sslnegotiation: null;
}

/** One instance of postgres.js. */
export class Driver {
  readonly #sql: postgres.Sql;
  readonly #port: Port;
  /** Its ways of writing values; not part of its documented interface, so it may be without. */
  readonly writing: Writing | undefined;

  /** `target.user` is a name by now. */
  constructor(target: Target, password: string | undefined, sink: Sink) {
    this.#port = new Port(sink);
    let handedOut = false;
    const socket = (): Promise<Port> => {
      // A second call would be a reconnect. There is none, and this makes sure.
      if (handedOut) return Promise.reject(lineFailure("CONNECTION_CLOSED", "connecting"));
      handedOut = true;
      return Promise.resolve(this.#port);
    };
    const options: postgres.Options<Record<string, postgres.PostgresType>> & Untyped = {
      host: target.address.host,
      port: target.address.port,
      ...(target.database === undefined ? {} : { database: target.database }),
      ...(typeof target.user === "string" ? { user: target.user } : {}),
      ...(password === undefined ? {} : { password }),
      types: { ...target.types },
      transform: transformOf(target.transform),
      connection: { ...target.startup, padding: STARTUP_PADDING },
      prepare: target.prepare,
      // One connection, one statement at a time, no time limit and no line of its own making. All
      // are given, because what is not is looked up in the environment (PGMAX, PGSSL, …).
      max: 1,
      max_pipeline: 1,
      socket,
      ssl: false,
      sslnegotiation: null,
      connect_timeout: 0,
      idle_timeout: 0,
      max_lifetime: null,
      keep_alive: 0,
      backoff: false,
      fetch_types: false,
      no_subscribe: true,
      debug: false,
      // Notices are read off the line, where those of the fast way come by as well.
      onnotice: ignore,
    };
    this.#sql = plain(options);
    const { serializers } = tablesOf(this.#sql);
    if (serializers === undefined) return;
    const custom = Object.values(target.types);
    // postgres.js uses a custom serializer for the types that it reads, too.
    const serialized = custom.flatMap(({ to, from }) => [to, from].flat()).map(Number);
    this.writing = {
      serializers,
      sendsBytes: !custom.some(({ to }) => to === BYTEA),
      integerTypes: SIGNED_INTEGERS.filter((type) => !serialized.includes(type)),
    };
    Object.assign(this.#sql.options, { serializers: forAnyType(serializers) });
  }

  /** Who logs in, with what it takes from the environment (PGUSER, PGPASSWORD, PGDATABASE). */
  get account(): Account {
    const { user, pass, database } = this.#sql.options;
    return { user, password: pass ?? "", database };
  }

  /** Its ways of reading values. */
  get parsers(): Parsers {
    return tablesOf(this.#sql).parsers ?? {};
  }

  /** The caller's transforms, in the one form it makes of them. */
  get transforms(): Transforms {
    return this.#sql.options.transform as Transforms;
  }

  /**
   * Before a statement is given up: has the server say when it is ready. A statement with parameters is first described,
   * which ends in a Flush, and no Sync follows any more.
   */
  sync(): void {
    if (!this.#port.isSynced) this.#port.write(SYNC);
  }

  /** Gives it whole messages of the server. */
  deliver(bytes: Buffer): void {
    withoutFakeTimers(() => this.#port.deliver?.(bytes));
  }

  run(text: string, params: readonly unknown[], options: DriverOptions): Promise<DriverResult> {
    this.#port.isSynced = false;
    // `simple` is understood but missing in the types.
    const how: postgres.UnsafeQueryOptions = options;
    // postgres.js takes an array for its first element; without a type the server decides.
    const places = params.some(isBytes) ? columnValues(text) : undefined;
    const given = params.map((value, i) =>
      // It takes every bigint for 64 bits.
      options.raw === true && typeof value === "string"
        ? new Written(value)
        : typeof value === "bigint" && hint(value) === 0
        ? String(value)
        : isBytes(value) && places?.has(i + 1) === true
        ? this.#sql.typed(value as never, 0)
        : Array.isArray(value) && (typeof firstOf(value) === "bigint" || hint(value[0]) !== 0)
        ? this.#sql.typed(value as never, 0)
        : value
    );
    // It passes on whatever it is given; the types only list what it can encode on its own.
    const query = this.#sql.unsafe(text, given as postgres.ParameterOrJSON<never>[], how);
    // Rows are read off the line.
    void query.raw();
    if (hasFakeTimers()) {
      // `execute()` would do the same, but a microtask later.
      const own = Object.assign(query, { executed: true }) as unknown as {
        handler(query: unknown): void;
      };
      withoutFakeTimers(() => own.handler(query));
    }
    // A result is an array with more to it; nothing else is assumed of it here.
    return query.execute() as Promise<unknown> as Promise<DriverResult>;
  }
}

/** Of arrays in arrays, the first that is none. Bounded as PostgreSQL's are: six dimensions. */
function firstOf(array: readonly unknown[]): unknown {
  let first: unknown = array;
  for (let depth = 0; depth <= 6 && Array.isArray(first); depth++) first = first[0];
  return first;
}

type Instance = postgres.Sql;
type InstanceOptions = postgres.Options<Record<string, postgres.PostgresType>>;

/** With PGTARGETSESSIONATTRS in the environment it would hang up on half of all servers. */
function plain(options: InstanceOptions): Instance {
  const sql = postgres(options);
  if (!sql.options.target_session_attrs) return sql;
  // Options it has parsed once are taken over as they are, the environment left aside.
  return postgres({ ...sql.options, target_session_attrs: null } as never);
}

/** The tables of postgres.js, as far as it shows them. */
export interface TypeTables {
  readonly parsers?: Parsers | undefined;
  readonly serializers?: Serializers | undefined;
}

function tablesOf(sql: Instance): TypeTables {
  return sql.options;
}

/** The tables for a set of custom types, without any connection. */
export function typeTables(types: Target["types"]): TypeTables {
  const options: InstanceOptions & Pick<Untyped, "no_subscribe"> = {
    host: "localhost",
    user: "nobody",
    max: 1,
    types: { ...types },
    no_subscribe: true,
  };
  return tablesOf(postgres(options));
}

/** What it has no serializer for it would write as `"" + value`: of an object, "[object Object]". */
function forAnyType(serializers: Serializers): Serializers {
  return new Proxy(serializers, {
    has: () => true,
    get: (known, type) => (value: unknown) =>
      value instanceof Written ? value.text : textFor(value, Number(type), known),
  });
}

/** A parameter that is text already: postgres.js writes every value by its type, and JSON's texts as texts in JSON. */
class Written {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

function isBytes(value: unknown): boolean {
  return value instanceof Uint8Array;
}

function ignore(): void {}
