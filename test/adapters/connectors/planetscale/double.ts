/**
 * PlanetScale's HTTP API over real MySQL servers. No Vitess runs here.
 *
 * Requests and results follow `@planetscale/database` 1.20.2 (dist/index.js) and the responses in its tests. "Session
 * already in use" and the shape of a refused login follow github.com/mattrobenolt/ps-http-sim. `vttablet.ts` has the
 * errors and their sources.
 * `test/adapters/connectors/planetscale/driver.test.ts` shows that the real client works against it.
 */

import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { transactionCommand } from "../../../../src/statement/transaction-control.ts";
import {
  type Backend,
  execute,
  isInTransaction,
  kill,
  type Line,
  openLine,
  type WireResult,
} from "./backend.ts";
import { cut, type Fault, vitessError } from "./faults.ts";
import { APP, type MysqlServer } from "./mysql.ts";
import type { ReplicationTracker } from "./replication-tracker.ts";
import {
  awaitsRollback,
  errorOf,
  INTERRUPTED,
  MAX_ROWS,
  REFUSALS,
  ROLLBACK_AWAITED,
  rollsBack,
  STATEMENT_ERRORS,
  TRANSACTION_KILLED,
} from "./vttablet.ts";

/** `Session` of Vitess's proto/vtgate.proto. Proto3's JSON omits a field that is false or empty. */
interface Session {
  readonly signature: string;
  readonly vitessSession: {
    readonly SessionUUID: string;
    readonly autocommit: true;
    readonly inTransaction?: true;
    readonly errorUntilRollback?: true;
    readonly shardSessions?: readonly { readonly transactionId: string }[];
    readonly targetString?: string;
  };
}

export interface Reply {
  readonly session: Session;
  readonly result?: WireResult;
  readonly error?: { readonly code: string; readonly message: string };
  readonly timing?: number;
}

/** Passwords and whom they lead to. PlanetScale makes them for a branch, or for its replicas. */
export const READER = { user: "reader", password: "r3ad/er:@" } as const;

/** The double. */
export class Double implements AsyncDisposable {
  readonly #server: Server;
  readonly #servers: { readonly primary: MysqlServer; readonly replica: MysqlServer };
  readonly #lines = new Map<string, Line>();
  readonly #busy = new Set<string>();
  readonly #free: Line[] = [];
  readonly #faults: { fault: Fault; left: number }[] = [];
  #crash: { readonly on: RegExp; readonly message: string } | undefined;
  #sessions = 0;
  /** Every statement that arrived, in order. */
  readonly log: string[] = [];
  /** The statements that came for a session that was there already, each with its name. */
  readonly trail: { readonly session: string; readonly query: string }[] = [];
  /** How many requests were given up by the client before they were answered. */
  abandoned = 0;
  /** Told when a statement has arrived, before anything is done for it. */
  onArrival: ((query: string) => void) | undefined;
  /** Answers `show vitess_replication_status`. Without one, that statement is a syntax error. */
  tracker: ReplicationTracker | undefined;

  constructor(servers: { readonly primary: MysqlServer; readonly replica: MysqlServer }) {
    this.#servers = servers;
    this.#server = createServer((request, response) => {
      this.#serve(request, response).catch((error: unknown) => {
        // A client that has gone takes its answer with it.
        if (!response.destroyed) response.writeHead(500).end(String(error));
      });
    });
  }

  async start(): Promise<this> {
    this.#server.listen(0, "127.0.0.1");
    await once(this.#server, "listening");
    return this;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** The URL of the branch, or with a password for its replicas. */
  url({ user, password }: { readonly user: string; readonly password: string } = APP): string {
    return `http://${user}:${encodeURIComponent(password)}@127.0.0.1:${this.port}`;
  }

  /** From now on; what is set later comes first. */
  fault(fault: Fault): void {
    this.#faults.unshift({ fault, left: fault.times ?? Infinity });
  }

  /**
   * The primary's tablet dies once it has run the next statement that matches. vtgate tries again, finds no tablet, and
   * reports only that, as it does for every later statement until `heal()` (`withRetry` in vtgate/tabletgateway.go).
   */
  crashAfter(on: RegExp, message: string): void {
    this.#crash = { on, message };
  }

  heal(): void {
    this.#faults.length = 0;
    this.#crash = undefined;
  }

  /** How many sessions hold a connection: a transaction, a setting or a lock. */
  get held(): number {
    return this.#lines.size;
  }

  /** Ends what the sessions hold, as a vttablet that restarts does. */
  forget(): void {
    for (const line of this.#lines.values()) line.connection.destroy();
    this.#lines.clear();
  }

  /** Closes connections nobody holds: a right given later is that of new ones. */
  dropIdle(): void {
    for (const line of this.#free.splice(0)) line.connection.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.forget();
    this.dropIdle();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.once("close", () => {
      if (!response.writableEnded) this.abandoned++;
    });
    let body = "";
    request.setEncoding("utf8");
    for await (const chunk of request) body += String(chunk);
    const { query = "", session = null } = JSON.parse(body) as {
      query?: string;
      session?: Session | null;
    };
    this.log.push(query);
    if (session !== null) this.trail.push({ session: session.vitessSession.SessionUUID, query });
    this.onArrival?.(query);
    const fault = this.#takeFault(query);
    if (fault?.kind === "answer") {
      response.writeHead(fault.status, fault.headers).end(fault.body);
      return;
    }
    if (fault?.kind === "reset") return cut(request, response);
    if (fault?.kind === "black hole" && fault.works !== true) return;
    if (fault?.kind === "delay") await new Promise((resolve) => setTimeout(resolve, fault.ms));
    const isReader = this.#isReader(request);
    if (isReader === undefined) {
      const error = { code: "unauthenticated", message: "invalid username/password" };
      response.writeHead(401, { "content-type": "application/json" }).end(JSON.stringify(error));
      return;
    }
    const answer = request.url?.endsWith("/CreateSession") === true
      ? { branch: "main", user: { username: APP.user }, session: this.#newSession() }
      : await this.#execute(query, session ?? this.#newSession(), { isReader, response, fault });
    if (fault?.kind === "black hole") return;
    const text = JSON.stringify(answer);
    response.writeHead(200, {
      "content-type": "application/json",
      "content-length": Buffer.byteLength(text),
    });
    if (fault?.kind === "drop") {
      if (fault.afterBytes > 0) response.write(text.slice(0, fault.afterBytes));
      setImmediate(() => cut(request, response));
      return;
    }
    response.end(text);
  }

  #takeFault(query: string): Fault | undefined {
    if (this.#crash?.on.test(query)) {
      const { message } = this.#crash;
      this.#crash = undefined;
      this.fault(vitessError(message));
      return { kind: "error", message, works: true };
    }
    const found = this.#faults.find(({ fault, left }) =>
      left > 0 && (fault.on?.test(query) ?? true)
    );
    if (found !== undefined) found.left--;
    return found?.fault;
  }

  /** Whether the password is one for replicas; `undefined`: it is none. */
  #isReader(request: IncomingMessage): boolean | undefined {
    const told = Buffer.from(request.headers.authorization?.replace("Basic ", "") ?? "", "base64")
      .toString();
    if (told === `${READER.user}:${READER.password}`) return true;
    return told === `${APP.user}:${APP.password}` ? false : undefined;
  }

  #newSession(): Session {
    const SessionUUID = `session-${++this.#sessions}`;
    return { signature: "c2lnbmVk", vitessSession: { SessionUUID, autocommit: true } };
  }

  async #execute(
    query: string,
    session: Session,
    { isReader, response, fault }: {
      readonly isReader: boolean;
      readonly response: ServerResponse;
      readonly fault: Fault | undefined;
    },
  ): Promise<Reply> {
    const { SessionUUID: id, inTransaction, targetString } = session.vitessSession;
    if (this.#busy.has(id)) {
      return {
        session,
        error: { code: "PERMISSION_DENIED", message: `session already in use: ${id}` },
      };
    }
    if (
      session.vitessSession.errorUntilRollback && transactionCommand(query, "mysql") !== "rollback"
    ) {
      return failed(session, ROLLBACK_AWAITED);
    }
    const used = /^use (@\w+)$/.exec(query)?.[1];
    if (used !== undefined && fault?.kind !== "error") {
      return {
        session: { ...session, vitessSession: { ...session.vitessSession, targetString: used } },
        result: {},
      };
    }
    if (query === "show vitess_replication_status" && this.tracker !== undefined) {
      return { session, result: await this.tracker.status() };
    }
    const toReplica = isReader || targetString === "@replica";
    this.#busy.add(id);
    try {
      const line = await this.#lineOf(id, inTransaction === true, toReplica).catch(refusedIfFatal);
      if (line === "refused") return failed(session, onTablet(REFUSALS.mysqlDown, toReplica));
      if (line === undefined) return failed(without(session), TRANSACTION_KILLED);
      const end = (): void => {
        if (!response.writableEnded) void kill(line);
      };
      response.once("close", end);
      if (response.destroyed) return failed(session, INTERRUPTED.cancelled);
      return await this.#run(query, session, line, fault).finally(() => response.off("close", end));
    } finally {
      this.#busy.delete(id);
    }
  }

  async #lineOf(id: string, inTransaction: boolean, toReplica: boolean): Promise<Line | undefined> {
    const held = this.#lines.get(id);
    if (held?.isOpen === true) return held;
    this.#lines.delete(id);
    if (inTransaction) return undefined;
    const { port } = toReplica ? this.#servers.replica : this.#servers.primary;
    const at = this.#free.findIndex((line) => line.isOpen && line.backend.port === port);
    const [free] = at < 0 ? [] : this.#free.splice(at, 1);
    const backend: Backend = { port, ...APP };
    return free ?? await openLine(backend);
  }

  async #run(
    query: string,
    session: Session,
    line: Line,
    fault: Fault | undefined,
  ): Promise<Reply> {
    const { SessionUUID: id } = session.vitessSession;
    // Vitess reserves a connection for a session's settings, temporary tables and advisory locks.
    line.isSet ||= /^\s*(?:set|use|create temporary)\b|\bget_lock\(/i.test(query);
    const injected = fault?.kind === "error" ? fault : undefined;
    let result: WireResult = {};
    let message = injected?.message;
    try {
      if (injected === undefined || injected.works === true) result = await execute(line, query);
      if ((result.rows?.length ?? 0) > MAX_ROWS) message = STATEMENT_ERRORS.rowsRead;
    } catch (error) {
      message = onTablet(errorOf(error, query), line.backend.port !== this.#servers.primary.port);
    }
    if (message !== undefined && rollsBack(message, query)) {
      await execute(line, "rollback").catch(() => line.isOpen = false);
    }
    const isOpen = line.isOpen && await isInTransaction(line).catch(() => {
      // Killed while it was asked: no event of its own tells that, and nobody may be given it.
      line.isOpen = false;
      return false;
    });
    if (isOpen || line.isSet) this.#lines.set(id, line);
    else {
      this.#lines.delete(id);
      if (line.isOpen) this.#free.push(line);
    }
    const idle = without(session);
    // A shard joins the transaction with its first statement (go/vt/vtgate/scatter_conn.go).
    const shards = session.vitessSession.inTransaction &&
      { shardSessions: [{ transactionId: id }] };
    // MySQL has died after its answer. vtgate learns that only from the transaction's next statement.
    const command = transactionCommand(query, "mysql");
    const seemsOpen = !line.isOpen && message === undefined && command !== "commit" &&
      command !== "rollback" && (command === "begin" || session.vitessSession.inTransaction);
    if (message !== undefined && awaitsRollback(message, query)) {
      const vitessSession = { ...idle.vitessSession, errorUntilRollback: true } as const;
      return failed({ ...idle, vitessSession }, message, injected?.code);
    }
    const next: Session = isOpen || seemsOpen
      ? { ...idle, vitessSession: { ...idle.vitessSession, inTransaction: true, ...shards } }
      : idle;
    return message === undefined
      ? { session: next, result, timing: 0.001 }
      : failed(next, message, injected?.code);
  }
}

/** mysql2 marks an error as fatal if it could not reach the server. */
function refusedIfFatal(error: Error & { readonly fatal?: boolean }): "refused" {
  if (error.fatal !== true) throw error;
  return "refused";
}

function onTablet(message: string, isReplica: boolean): string {
  return isReplica ? message.replace(".primary:", ".replica:") : message;
}

/** The code is UNKNOWN even for a duplicate key (planetscale/database-js#103, #185). */
function failed(session: Session, message: string, code = "UNKNOWN"): Reply {
  return { session, error: { code, message } };
}

function without(session: Session): Session {
  const { inTransaction: _, shardSessions: __, errorUntilRollback: ___, ...vitessSession } =
    session.vitessSession;
  return { ...session, vitessSession };
}

/** Starts a double over two servers. */
export function startDouble(servers: {
  readonly primary: MysqlServer;
  readonly replica: MysqlServer;
}): Promise<Double> {
  return new Double(servers).start();
}
