/**
 * The logins that `connect()` makes itself: one attempt, which fails with the error of `pg`. They open no circuit, so a
 * program that waits for its database to start, or creates it, gets through as soon as it is there.
 *
 * @module
 */

import { constants } from "node:os";
import { clearTimeout, setTimeout } from "node:timers";
import { CREDENTIALS_FAILED, Failure } from "../../../src/model/failure.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { Connection, Connector } from "../../../src/ports/connector.ts";
import { isWorkerd } from "../../postgres/connection/workerd.ts";
import { Logins } from "../../postgres/connector/logins.ts";
import { toFatalError } from "../to-pg-error.ts";
import { connectorOf } from "./connector.ts";
import type { Resolved, Server } from "./resolve.ts";

/** How long a connection waits for the holdfast client to ask for one (our choice). */
const KEEP_MS = 1_000;

/** The settings that a login of this role to this database gets. Every role may read them. */
const DEFAULTS = `select setdatabase, setrole, setconfig from pg_catalog.pg_db_role_setting
  where (setrole = 0 or pg_catalog.pg_get_userbyid(setrole) = session_user)
    and setdatabase in (0, (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))`;

/** The logins to one server. The connection of an attempt becomes the next that `connector` returns. */
export class ServerLogin {
  readonly connector: Connector;
  readonly #plain: Connector;
  readonly #current: () => Server;
  readonly #backoff = new Logins();
  #attempt: Promise<string | undefined> | undefined;
  #abort: AbortController | undefined;
  #kept: Connection | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #credentialsError: unknown;
  /** The defaults of the latest login, and whether open connections may have others. */
  #defaults: string | undefined;
  #isMixed = false;
  hasSucceeded = false;

  constructor(current: () => Server) {
    this.#current = current;
    const answered = (answer: Answer | Failure): void => {
      if (!(answer instanceof Failure)) this.#note(textOf(answer));
    };
    const plain = this.#plain = connectorOf(current, {
      logins: this.#backoff,
      loginQuery: isWorkerd ? undefined : { text: DEFAULTS, answered },
      onPasswordError: (error) => this.#credentialsError = error,
    });
    const connect: Connector["connect"] = async (options) =>
      this.#take() ?? await plain.connect(options);
    this.connector = { ...plain, connect };
  }

  get reportsDefaults(): boolean {
    return this.#defaults !== undefined;
  }

  /** Resolves to the defaults, or rejects with a `Failure`. Concurrent callers share one attempt. */
  attempt(timeoutMs: number): Promise<string | undefined> {
    return this.#attempt ??= this.#logIn(timeoutMs).finally(() => this.#attempt = undefined);
  }

  toError(failure: Failure): Error {
    const own = failure.code === CREDENTIALS_FAILED && this.#credentialsError;
    return own instanceof Error ? own : toConnectError(failure, this.#current().resolved);
  }

  /** Returns whether there were logins with other defaults, whose connections the caller has to retire. */
  forgetOtherThan(defaults: string): boolean {
    this.#note(defaults);
    if (!this.#isMixed) return false;
    this.#isMixed = false;
    void this.#take()?.close();
    return true;
  }

  async close(): Promise<void> {
    this.#abort?.abort();
    await this.#take()?.close();
  }

  async #logIn(timeoutMs: number): Promise<string | undefined> {
    const { signal } = this.#abort ??= new AbortController();
    void this.#take()?.close();
    // The backoff is for holdfast's own logins. The application has asked for this one.
    if (this.hasSucceeded) this.#backoff.forgetRefusal();
    this.#kept = await this.#plain.connect({ timeoutMs, signal, asksRole: !this.hasSucceeded });
    this.hasSucceeded = true;
    this.#timer = setTimeout(() => void this.#take()?.close(), signal.aborted ? 0 : KEEP_MS);
    return this.#defaults;
  }

  #note(defaults: string): void {
    this.#isMixed ||= (this.#defaults ?? defaults) !== defaults;
    this.#defaults = defaults;
  }

  #take(): Connection | undefined {
    const kept = this.#kept;
    this.#kept = undefined;
    clearTimeout(this.#timer);
    return kept?.usable ? kept : undefined;
  }
}

/** Asks over an open connection which defaults a login would get now. */
export async function askDefaults(connection: Connection): Promise<string> {
  return textOf(await connection.run(DEFAULTS, [], { prepare: false, raw: true }));
}

function textOf({ rows }: Answer): string {
  return rows.map((row) => JSON.stringify(row)).sort().join();
}

/** The messages of `pg`, on which libraries match. */
const MESSAGES: Readonly<Record<string, string>> = {
  CONNECTION_CLOSED: "Connection terminated unexpectedly",
  CONNECT_TIMEOUT: "timeout expired",
  ERR_TLS_NOT_OFFERED: "The server does not support SSL connections",
};

function toConnectError(cause: Failure, { host, port }: Resolved): Error {
  const { code = "" } = cause;
  const error = (message: string, fields?: object): Error =>
    Object.assign(new Error(message, { cause }), fields);
  if (MESSAGES[code] !== undefined) return error(MESSAGES[code]);
  if (code === "ENOTFOUND" || code === "EAI_AGAIN") {
    // These are libuv's numbers. Prisma's adapter requires `errno` and `syscall`.
    const errno = code === "ENOTFOUND" ? -3008 : -3001;
    return error(`getaddrinfo ${code} ${host}`, {
      errno,
      code,
      syscall: "getaddrinfo",
      hostname: host,
    });
  }
  const number = Reflect.get(constants.errno, code) as number | undefined;
  if (number !== undefined) {
    const place = host.startsWith("/")
      ? { address: `${host}/.s.PGSQL.${port}` }
      : { address: host, port };
    const fields = { errno: -number, code, syscall: "connect", ...place };
    return error(`connect ${code} ${Object.values(place).join(":")}`, fields);
  }
  // Only the text of the TLS error: the driver's advice is about its own options.
  const [, ofTls] =
    /^The connection failed \(\w+\): (.*?)(?:\. Give its |$)/s.exec(cause.message) ?? [];
  return toFatalError(cause, cause) ?? error(ofTls ?? cause.message, { code: cause.code });
}
