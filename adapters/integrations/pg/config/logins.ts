/**
 * With `pg` each new client logs in: the server checks the credentials, and applies the current default settings of the
 * role and the database (`alter role … set`). Here a new client may reuse an older connection, so `connect()` first
 * retires the open connections if those defaults have changed. A client outside a pool also logs in, to check its
 * credentials. A pool keeps using its open connections while logins fail.
 *
 * @module
 */

import { wait } from "../../../../src/async/wait.ts";
import type { ClientState, EndpointState } from "../../../../src/client/client-state.ts";
import { UnavailableError } from "../../../../src/errors.ts";
import { mayRepeatLogin } from "../../../../src/failover/waiting/first-login.ts";
import { askOverAny } from "../../../../src/health/probes/ask-over-any-connection.ts";
import { CREDENTIALS_FAILED, Failure } from "../../../../src/model/failure.ts";
import { classifyFailure } from "../../../../src/outcomes/classify-failure.ts";
import { detailsOfFailure } from "../../../../src/outcomes/error-details.ts";
import { constants } from "node:os";
import pg from "pg";
import type { Answer } from "../../../../src/model/result.ts";
import type { Connection, Connector, ConnectorProblem } from "../../../../src/ports/connector.ts";
import { withHoldfastError } from "../../../shared/query-builders/driver-error.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { Logins } from "../../../connectors/postgres/connector/logins.ts";
import { LOST, toFatalError } from "../to-pg-error.ts";
import type { Resolved, Server } from "./config.ts";
import { OpenedConnections } from "./opened-connections.ts";
import { mayBlockLogins } from "../../../shared/postgres/connecting/supavisor.ts";
import { passwordOf } from "./resolve.ts";
import { isIP, type Socket } from "node:net";
import { addressesOf, isKnownToScaleToZero } from "../../../shared/postgres/config/addresses.ts";
import { isHyperdriveHost, warnOfCache } from "../../../shared/postgres/config/hyperdrive.ts";
import type { LoginQuery } from "../../../shared/postgres/config/options.ts";
import { formatHostPort } from "../../../shared/postgres/config/primary-conninfo.ts";
import type { TlsPlan } from "../../../shared/postgres/config/tls.ts";
import { tlsMessages } from "../../../shared/postgres/protocol/failure.ts";
import { opener } from "../../../connectors/postgres/connector/open.ts";
import { connectorTo } from "../../../connectors/postgres/postgres.ts";
import { optionsOf } from "./source.ts";

/** The pause before a first login is repeated. Many new instances must not overload a server that is starting (our choice). */
const LOGIN_PAUSE_MS = 1_000;

/** Checks the login and the default settings for each new `pg` client of one holdfast client. */
export class NewClients {
  readonly #client: ClientState;
  readonly #logins: readonly ServerLogin[];
  /** The endpoint of each login. */
  readonly #ids: readonly string[];
  /** Counts the clients, new ones included. `undefined` for a pool. */
  readonly #countClients: (() => number) | undefined;
  #last: Promise<unknown> = Promise.resolve();
  /** The next check, which new clients share until it begins. A running check could miss a caller's recent `alter role`. */
  #next: Promise<void> | undefined;
  #pausing: Promise<boolean> | undefined;

  constructor(client: ClientState, logins: readonly ServerLogin[], countClients?: () => number) {
    this.#client = client;
    this.#logins = logins;
    this.#ids = [...client.endpoints.keys()];
    this.#countClients = countClients;
  }

  /** Resolves when `connect()` may succeed, or rejects with the error that `pg` would throw. */
  readonly admit = async (resets?: Promise<unknown>): Promise<void> => {
    const { probe, execution: { timeout: { connectionMs } } } = this.#client.settings;
    if (!this.#hasLoggedIn) return await this.#logInFirst();
    const checked = this.#next ??= Promise.all([this.#last, resets]).then(() => {
      this.#next = undefined;
      return this.#check(connectionMs);
    });
    this.#last = checked.catch(() => {});
    // If the server does not answer in time, `connect()` succeeds: the statements can wait for it, or use another server.
    const limitMs = Math.min(probe.timeoutMs, connectionMs / 2);
    if (await wait(this.#client, undefined, limitMs, this.#last) === "done") await checked;
  };

  get #hasLoggedIn(): boolean {
    return this.#logins.some((login) => login.hasSucceeded);
  }

  /** The first login waits where a call would. */
  async #logInFirst(): Promise<void> {
    const client = this.#client;
    const { runtime: { clock }, settings: { buffer, execution } } = client;
    const limitMs = Math.min(buffer.windowMs - LOGIN_PAUSE_MS, this.#logins[0]?.maxWaitMs ?? 0);
    const lastPauseAt = clock.now() + limitMs;
    for (let most = this.#mostFirstLogins(); !this.#hasLoggedIn; most = 1) {
      const attempts = this.#logins.map((login) =>
        login.attempt(execution.timeout.connectionMs, most)
      );
      const failures = await Promise.any(attempts).then(
        () => [],
        (error: AggregateError) => error.errors as Failure[],
      );
      const place = Math.max(0, failures.findIndex(isRefusal));
      const failure = failures[place], login = this.#logins[place];
      if (!failure || !login) return;
      const mayRepeat = clock.now() <= lastPauseAt && !isRefusal(failure) &&
        await this.#pause(failures);
      if (!mayRepeat || client.closed) throw login.toError(failure);
    }
  }

  /** Waiting clients share the pause, and so the login after it. Resolves to `false` at once if they do not wait. */
  #pause(failures: readonly Failure[]): Promise<boolean> {
    const client = this.#client;
    const pause = async (): Promise<boolean> => {
      const byEndpoint = failures.flatMap((failure, i) => {
        const endpoint = client.endpoints.get(this.#ids[i] ?? "");
        return endpoint ? [[endpoint, failure] as const] : [];
      });
      if (!await mayRepeatLogin(client, new Map(byEndpoint))) return false;
      await wait(client, undefined, LOGIN_PAUSE_MS);
      return true;
    };
    return this.#pausing ??= pause().finally(() => {
      this.#pausing = undefined;
    });
  }

  /** With one server, each client will take a connection there. With several, that is not known before their roles. */
  #mostFirstLogins(): number {
    const [endpoint, other] = this.#client.endpoints.values();
    if (!endpoint || other) return 1;
    const { limits, permits } = endpoint.pool;
    return limits.opensAtOnce && limits.isMaxConnectingDefault ? permits.most : 1;
  }

  async #check(timeoutMs: number): Promise<void> {
    const endpoints = [...this.#client.endpoints.values()];
    const alive = endpoints.filter(({ health }) =>
      health.state !== "down" && health.state !== "suspect"
    );
    const endpoint = alive.find(({ member }) => member.role === "primary") ?? alive[0];
    const login = endpoint && this.#logins[this.#ids.indexOf(endpoint.id)];
    if (endpoint === undefined || login === undefined || this.#client.closed) return;
    const clients = this.#countClients?.();
    if (clients !== undefined) makeRoom(endpoint, clients);
    const defaults = clients === undefined
      ? await this.#askIdle(endpoint, login)
      : await login.attempt(timeoutMs).catch((failure: Failure) => {
        if (isRefusal(failure)) throw login.toError(failure);
        return this.#askIdle(endpoint, login);
      });
    if (defaults === undefined) return;
    for (const { id, pool } of endpoints) {
      if (this.#logins[this.#ids.indexOf(id)]?.forgetOtherThan(defaults)) pool.clear("retired");
    }
  }

  /**
   * Queries the current defaults over an idle connection, if there is one. Skipped behind a pooler, where a new client
   * gets an old server session with `pg` too.
   */
  async #askIdle(endpoint: EndpointState, login: ServerLogin): Promise<string | undefined> {
    const [lease] = endpoint.pool.leases;
    if (login.defaults === undefined || lease?.isViaPooler !== false) return undefined;
    if (!endpoint.pool.hasIdle) await this.#client.scope.pending.probes.get(endpoint);
    return await askOverAny(this.#client.scope, endpoint, askDefaults, () => false).catch(() =>
      undefined
    );
  }
}

/**
 * Closes idle connections until the new login makes one for each client, as in `pg`. A pooler in session mode would make
 * the login wait for the surplus connections.
 */
function makeRoom({ pool }: EndpointState, clients: number): void {
  while (pool.size >= clients) {
    const lease = pool.lend();
    if (lease === undefined) return;
    pool.left(lease, "idle");
  }
}

function isRefusal(failure: Failure): boolean {
  return failure.code === CREDENTIALS_FAILED ||
    classifyFailure(failure, "postgres").kind === "misconfigured";
}

/** The settings that a login of this role to this database gets. Every role may read them. */
const DEFAULTS = `select setdatabase, setrole, setconfig from pg_catalog.pg_db_role_setting
  where (setrole = 0 or pg_catalog.pg_get_userbyid(setrole) = session_user)
    and setdatabase in (0, (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))`;

/**
 * The logins that `client.connect()` makes to one server. Each is one attempt, which fails with the error of `pg`.
 * The circuit breaker does not count these failures, so a program that waits for its database to start, or creates it,
 * connects as soon as the database exists. The next `connector.connect()` reuses the connection of a successful login.
 */
export class ServerLogin {
  readonly connector: Connector;
  readonly #plain: Connector;
  readonly #current: () => Server;
  readonly #backoff = new Logins();
  readonly #opened = new OpenedConnections();
  #credentialsError: unknown;
  /** The default settings of the role and the database, as last read. */
  defaults: string | undefined;
  /** Whether open connections may have logged in with other defaults. */
  #isMixed = false;
  hasSucceeded = false;

  constructor(current: () => Server) {
    this.#current = current;
    const answered = (answer: Answer | Failure): void => {
      if (!(answer instanceof Failure)) this.#note(textOf(answer));
    };
    const query = isWorkerd ? undefined : { text: DEFAULTS, answered };
    const onPasswordError = (error: unknown) => this.#credentialsError = error;
    const plain = this.#plain = connectorOf(current, this.#backoff, query, onPasswordError);
    const connect: Connector["connect"] = async (options) =>
      await this.#opened.take() ?? await plain.connect(options);
    const opensAtOnce = !mayBlockLogins(current().resolved.host);
    this.connector = { ...plain, connect, opensAtOnce };
  }

  /**
   * For how long the configuration lets a pause before another first login begin. `pg` ends the wait at
   * `connectionTimeoutMillis` with its own error. Nothing would end it at `query_timeout`, so the last pause ends before that.
   */
  get maxWaitMs(): number {
    const { connectionTimeoutMillis, query_timeout: queryMs } = optionsOf(this.#current());
    return Math.min(connectionTimeoutMillis || Infinity, (queryMs || Infinity) - LOGIN_PAUSE_MS);
  }

  /** Resolves to the defaults, or rejects with a `Failure`. Concurrent callers share up to `most` logins. */
  async attempt(timeoutMs: number, most = 1): Promise<string | undefined> {
    await this.#opened.open((signal, isFirst) => this.#logIn(timeoutMs, signal, isFirst), most);
    return this.defaults;
  }

  toError(failure: Failure): Error {
    const own = failure.code === CREDENTIALS_FAILED ? this.#credentialsError : undefined;
    return own instanceof Error ? own : toConnectError(failure, this.#current().resolved);
  }

  /** Returns whether there were logins with other defaults, whose connections the caller has to retire. */
  forgetOtherThan(defaults: string): boolean {
    this.#note(defaults);
    if (!this.#isMixed) return false;
    this.#isMixed = false;
    void this.#opened.closeKept();
    return true;
  }

  close(): Promise<void> {
    return this.#opened.close();
  }

  async #logIn(timeoutMs: number, signal: AbortSignal, isFirst: boolean): Promise<Connection> {
    // The backoff after a wrong password applies only to holdfast's own logins, not to a `connect()` of the application.
    if (this.hasSucceeded) this.#backoff.forgetRefusal();
    const asksRole = isFirst && !this.hasSucceeded;
    const connection = await this.#plain.connect({ timeoutMs, signal, asksRole });
    this.hasSucceeded = true;
    return connection;
  }

  #note(defaults: string): void {
    this.#isMixed ||= (this.defaults ?? defaults) !== defaults;
    this.defaults = defaults;
  }
}

/** Asks over an open connection which defaults a login would get now. */
async function askDefaults(connection: Connection): Promise<string> {
  return textOf(await connection.run(DEFAULTS, [], { prepare: false, raw: true }));
}

function textOf({ rows }: Answer): string {
  return rows.map((row) => JSON.stringify(row)).sort().join();
}

/** The messages of `pg`, on which libraries match. */
const MESSAGES: Readonly<Record<string, string>> = {
  CONNECTION_CLOSED: LOST,
  CONNECT_TIMEOUT: "timeout expired",
  ERR_TLS_NOT_OFFERED: "The server does not support SSL connections",
};

/** The error of `pg`. It stands for a holdfast error, as it does once the client has connected. */
function toConnectError(failure: Failure, { host, port }: Resolved): Error {
  const { code = "" } = failure;
  const original = new UnavailableError(failure.message, {
    ...detailsOfFailure(failure),
    kind: classifyFailure(failure, "postgres").kind,
    attempts: 1,
    cause: failure,
  });
  const error = (message: string, fields?: object): Error =>
    Object.assign(withHoldfastError(new Error(message), original), fields);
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
  // The driver's message for a TLS error recommends options that a configuration of `pg` does not have.
  const message = tlsMessages.get(failure) ?? failure.message;
  return toFatalError(failure, original, pg) ?? error(message, { code: failure.code });
}

/**
 * The driver's default for TCP keepalive. Unlike in `pg` it is on, because its only visible effect is to find dead
 * connections.
 */
const KEEP_ALIVE_MS = 60_000;

/**
 * Creates a connector that connects as `pg` would. It bypasses the driver's own reading of URLs and variables, which has
 * libpq's meanings. `current` is asked again at each login, because programs rotate passwords and certificates.
 */
function connectorOf(
  current: () => Server,
  logins: Logins,
  loginQuery: LoginQuery | undefined,
  onPasswordError: (error: unknown) => void,
): Connector {
  const { config, resolved } = current();
  const { host } = resolved;
  const port = String(resolved.port);
  const { user, database, ...startup } = resolved.getStartupConf();
  const { cached, scalesToZero = isKnownToScaleToZero(host) } = config.holdfast ?? {};
  const keepAliveMs = config.keepAlive === false
    ? 0
    : config.keepAliveInitialDelayMillis || KEEP_ALIVE_MS;
  const problems: ConnectorProblem[] = [];
  const tls = (name: string): TlsPlan => tlsOf(resolved, name);
  const [address] = addressesOf({ host, port }, keepAliveMs, tls, problems);
  if (host.includes(",")) {
    problems.push({
      path: "host",
      value: "a list",
      allowed: "one host. List the others in holdfast.replicas",
    });
  }
  // In the startup message a NUL ends a value, and what follows would be read as another parameter.
  for (const [path, text] of Object.entries({ database, ...startup })) {
    if (!String(text).includes("\0")) continue;
    problems.push({ path, value: "a NUL character", allowed: "plain text" });
  }
  const isHyperdrive = isHyperdriveHost(host);
  if (isHyperdrive) warnOfCache({ cached });
  const isFollowed = !isHyperdrive && !host.startsWith("/");
  const target = {
    address: { ...address, ...(config.stream && { dial: () => dial({ config, resolved }) }) },
    others: [],
    sessionType: undefined,
    hyperdrive: isHyperdrive
      ? { binding: undefined, cached: cached ?? true, fresh: undefined }
      : undefined,
    database,
    user,
    password: undefined,
    async credentials() {
      const login = current().resolved;
      if (!login.user) throw new TypeError("name a user in the configuration, or in PGUSER");
      target.address.tls = tlsOf(login, address.host);
      const password = passwordOf(login);
      password.catch(onPasswordError);
      return { user: login.user, password: await password };
    },
    mayNeedCaller: typeof resolved.password === "function",
    bindsChannel: config.enableChannelBinding ? "prefer" as const : false,
    prepare: true,
    scalesToZero,
    followAt: isFollowed ? formatHostPort({ host, port }) : undefined,
    startup,
    loginQuery,
    types: {},
    timestamp: undefined,
    transform: undefined,
    onNotice: undefined,
  };
  return connectorTo(target, problems, () => opener(target, logins));
}

function tlsOf({ ssl, sslNegotiation }: Resolved, host: string): TlsPlan {
  if (!ssl) return { on: false };
  // `pg` makes `key` non-enumerable.
  const given = typeof ssl === "object" ? { ...ssl, ...(ssl.key && { key: ssl.key }) } : {};
  const options = { host, ...given, ...(isIP(host) === 0 && { servername: host }) };
  // In Workers the options have no effect with `pg`, and `node:tls` would refuse them.
  return { on: true, orClear: false, direct: sslNegotiation === "direct", options, own: {} };
}

/** Opens the socket of the option `stream`, as the connector of Cloud SQL provides it. */
function dial({ config: { stream, keepAlive }, resolved: { host, port, ssl } }: Server): Socket {
  const socket = Reflect.apply(stream as () => Socket, undefined, [{ ssl, keepAlive }]) as Socket;
  socket.setNoDelay(true);
  if (host.startsWith("/")) socket.connect(`${host}/.s.PGSQL.${port}`);
  else socket.connect(port, host);
  return socket;
}
