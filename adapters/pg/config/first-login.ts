/**
 * Until one login has succeeded, `connect()` makes one attempt and fails with the error of `pg`. These attempts open no
 * circuit, so a program that waits for its database to start, or creates it, gets through as soon as it is there.
 *
 * @module
 */

import { constants } from "node:os";
import { clearTimeout, setTimeout } from "node:timers";
import { CREDENTIALS_FAILED, type Failure } from "../../../src/model/failure.ts";
import type { Connection, Connector } from "../../../src/ports/connector.ts";
import { toFatalError } from "../to-pg-error.ts";
import { connectorOf } from "./connector.ts";
import type { Resolved, Server } from "./resolve.ts";

/** How long a first connection waits for the holdfast client to ask for one (our choice). */
const KEEP_MS = 1_000;

/** The first login to one server. Its connection becomes the first that `connector` returns. */
export class FirstLogin {
  readonly connector: Connector;
  readonly #plain: Connector;
  readonly #current: () => Server;
  #attempt: Promise<void> | undefined;
  #abort: AbortController | undefined;
  #kept: Connection | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #credentialsError: unknown;
  hasSucceeded = false;

  constructor(current: () => Server) {
    this.#current = current;
    const plain = this.#plain = connectorOf(current, (error) => this.#credentialsError = error);
    const connect: Connector["connect"] = async (options) =>
      this.#take() ?? await plain.connect(options);
    this.connector = { ...plain, connect };
  }

  /** Concurrent callers share one attempt. */
  attempt(timeoutMs: number): Promise<void> {
    const { signal } = this.#abort ??= new AbortController();
    return this.#attempt ??= this.#plain.connect({ timeoutMs, signal, asksRole: true }).then(
      (connection) => {
        this.hasSucceeded = true;
        this.#kept = connection;
        this.#timer = setTimeout(() => void this.close(), signal.aborted ? 0 : KEEP_MS);
      },
      (failure: Failure) => {
        this.#attempt = undefined;
        const own = failure.code === CREDENTIALS_FAILED && this.#credentialsError;
        throw own instanceof Error ? own : toConnectError(failure, this.#current().resolved);
      },
    );
  }

  async close(): Promise<void> {
    this.#abort?.abort();
    await this.#take()?.close();
  }

  #take(): Connection | undefined {
    const kept = this.#kept;
    this.#kept = undefined;
    clearTimeout(this.#timer);
    return kept;
  }
}

/** Resolves when any server has accepted a login, or rejects with the error of the first. `undefined`: one has before. */
export function reachAny(
  logins: readonly FirstLogin[],
  timeoutMs: number,
): Promise<void> | undefined {
  if (logins.some((login) => login.hasSucceeded)) return undefined;
  const attempts = logins.map((login) => login.attempt(timeoutMs));
  return Promise.any(attempts).catch(() => attempts[0]);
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
