/**
 * A PostgreSQL session over a WebSocket. Neon's driver encodes and parses the messages. Its query queue is not used,
 * because that can neither pipeline requests nor leave a portal open.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { Answer, Field, RawRow, Row, ServerWarning } from "../../../src/model/result.ts";
import type { Portal } from "../../../src/model/transfer.ts";
import { quietly } from "../../../src/model/quietly.ts";
import type { Connection, IdleSession, TransactionState } from "../../../src/ports/connector.ts";
import type { BackendKey } from "../../shared/postgres/protocol/cancel-request.ts";
import {
  isFatal,
  type ServerFields,
  syncWaitWarning,
} from "../../shared/postgres/protocol/error-fields.ts";
import {
  alreadyEndedFailure,
  connectionFailure,
  noticeOf,
  serverFailure,
} from "../../shared/postgres/protocol/failure.ts";
import { type TimeZone, timeZoneOf } from "../../shared/postgres/types/time-zone.ts";
import type { DriverClient, DriverConnection, DriverMessage } from "./driver.ts";
import { fieldsOf } from "./error-fields.ts";
import { isPoolerAddress, NEON_HOST } from "./hosts.ts";
import { type EncodedStatement, fieldOf, toRawAnswer } from "./http-query.ts";
import type { NeonTarget } from "./options.ts";
import { answerOf } from "../../shared/postgres/protocol/answer.ts";
import type { RowReader } from "./values.ts";
import type { DriverWebSocket } from "./websocket.ts";
import { pause } from "../../shared/web/wait.ts";

/** How long `close()` waits for the server to close the WebSocket. */
const CLOSE_TIMEOUT_MS = 1000;
/** An idle WebSocket that keeps the process alive delays the end of a script by this time (our choice). */
const MAX_REFERENCED_IDLE_MS = 1000;
/** The Terminate message (PostgreSQL manual, "Message Formats"). */
const TERMINATE: readonly number[] = [88, 0, 0, 0, 4];
const STATES = { I: "idle", T: "open", E: "failed" } as const;
/** A pooler applies the settings of the login with SET, and a reset would remove them. */
const IS_DIRECT =
  "select from pg_catalog.pg_settings where name = 'application_name' and source = 'client'";

/** What the sessions of one connector have found out about their server. */
export interface ServerFacts {
  asksForCleartext?: boolean;
  /** Whether DISCARD ALL restores the state that a session had after its login. */
  allowsReset?: boolean;
}

/** The result of a login. */
export interface SessionParts {
  readonly target: NeonTarget;
  readonly facts: ServerFacts;
  readonly password: string;
  readonly client: DriverClient;
  readonly socket: DriverWebSocket;
  /** The ParameterStatus messages of the login. */
  readonly parameters: ReadonlyMap<string, string>;
}

/** The connection that uses a session. */
export interface SessionUser {
  readonly listeners: Pick<Connection, "onNotice" | "onNotification">;
  /** Called if the session fails while nothing runs on it. */
  readonly lost: (failure: Failure) => void;
}

/** The messages up to one ReadyForQuery. */
interface PendingRequest {
  readonly resolve: (answers: Answer[]) => void;
  readonly reject: (failure: Failure) => void;
  readonly onRow: ((row: RawRow) => void) | undefined;
  readonly answers: Answer[];
  fields: readonly Field[];
  rows: RawRow[];
  readonly readRows: EncodedStatement["readRows"];
  /** Takes the place of `rows` if there is `readRows`. */
  decoded?: { readonly read: RowReader; readonly rows: Row[] } | undefined;
  failure?: Failure;
  warning?: ServerWarning | undefined;
}

/** A session that has logged in. Requests resolve to the raw answer of each of their statements. */
export class WebSocketSession implements IdleSession {
  user: SessionUser | undefined;
  transactionState: TransactionState = "idle";
  usable = true;
  readonly #parts: SessionParts;
  readonly #requests: PendingRequest[] = [];
  /** The reported settings that differ from those of the login. */
  readonly #changed = new Map<string, string>();
  #endedBy: Failure | undefined;
  #portals = 0;
  #hasRefusedWrite = false;
  #resetSent: Promise<void> | undefined;

  constructor(parts: SessionParts) {
    this.#parts = parts;
    const { connection } = parts.client;
    connection.removeAllListeners();
    connection.on("message", (message) => this.usable && this.#receive(message));
  }

  /** The key for a cancel request. `undefined` if the server has sent no BackendKeyData. */
  get key(): BackendKey | undefined {
    const { processID: pid, secretKey: secret } = this.#parts.client;
    return pid === null || secret === null ? undefined : { pid, secret };
  }

  /** The zone that the server reported last. */
  get timeZone(): TimeZone {
    return timeZoneOf(this.#changed.get("TimeZone") ?? this.#parts.parameters.get("TimeZone"));
  }

  get maxIdleMs(): number {
    return this.#parts.socket.canUnref ? Infinity : MAX_REFERENCED_IDLE_MS;
  }

  setRef(keepsAlive: boolean): void {
    this.#parts.socket.setRef(keepsAlive);
  }

  hasPassword(password: string): boolean {
    return this.#parts.password === password;
  }

  /** Sends a simple query, which may hold several statements. */
  query(text: string, readRows?: EncodedStatement["readRows"]): Promise<Answer[]> {
    return this.#request((wire) => wire.query(text), undefined, readRows);
  }

  /** With `portal`, it answers with the first row, and leaves the others for `fetch`. */
  run(statement: EncodedStatement, portal?: Portal): Promise<Answer[]> {
    const { text, params, readRows } = statement;
    if (params.length === 0 && portal === undefined) return this.query(text, readRows);
    const name = portal === undefined ? "" : portal.name = `holdfast_portal_${++this.#portals}`;
    return this.#request(
      (wire) => {
        writeStatement(wire, statement, name, portal === undefined ? 0 : 1);
        wire.sync();
      },
      undefined,
      readRows,
    );
  }

  /** Sends statements before one Sync. None of them can be a script. */
  runTogether(statements: readonly EncodedStatement[]): Promise<Answer[]> {
    return this.#request((wire) => {
      for (const statement of statements) writeStatement(wire, statement, "", 0);
      wire.sync();
    });
  }

  fetch({ name = "" }: Portal, rows: number, onRow: (row: RawRow) => void): Promise<Answer[]> {
    return this.#request((wire) => {
      wire.execute({ portal: name, rows });
      wire.sync();
    }, onRow);
  }

  closePortal({ name = "" }: Portal): Promise<Answer[]> {
    return this.#request((wire) => {
      wire.close({ type: "P", name });
      wire.sync();
    });
  }

  /**
   * Begins to remove what its user has left, since no SQL text shows what a function or a trigger does. Returns `false` if
   * the session cannot be used again. After a refused write, a new one may reach the new primary.
   */
  reset(): boolean {
    const { target, facts } = this.#parts;
    if (!this.usable || this.transactionState !== "idle" || this.#hasRefusedWrite) return false;
    // PgBouncer has passed the server's session on, and keeps only the reported settings for its client.
    if (isPoolerAddress(target)) return this.#changed.size === 0;
    if (facts.allowsReset === false) return false;
    this.#resetSent = this.#discard().catch(() => this.destroy());
    return true;
  }

  /** Sends the first query of a new user right behind the reset. Rejects unless both succeed. */
  async resume(text: string): Promise<Answer[]> {
    await this.#resetSent;
    const answers = await this.query(text);
    if (!this.usable || this.#changed.size > 0) throw alreadyEndedFailure(this.#endedBy);
    return answers;
  }

  /** Ends the session with a failure, at most once. Rejects the pending requests, or else tells its user. */
  fail(failure: Failure): void {
    if (!this.usable) return;
    this.usable = false;
    this.#endedBy = failure;
    this.#parts.socket.close();
    if (this.#requests.length === 0) this.user?.lost(failure);
    for (const { reject } of this.#requests.splice(0)) reject(failure);
  }

  destroy(): void {
    this.user = undefined;
    this.fail(connectionFailure("CONNECTION_DESTROYED", "sent"));
  }

  /** Sends Terminate and waits for the WebSocket to close. Never rejects. */
  async close(): Promise<void> {
    if (!this.usable) return;
    this.usable = false;
    const closed = this.#parts.socket.sendAndClose(new Uint8Array(TERMINATE));
    await pause(CLOSE_TIMEOUT_MS, undefined, closed);
  }

  async #discard(): Promise<void> {
    const { target, facts } = this.#parts;
    facts.allowsReset ??= NEON_HOST.test(target.host) ||
      (await this.query(IS_DIRECT))[0]?.rows.length === 1;
    if (facts.allowsReset) this.query("discard all").catch(() => this.destroy());
    else this.destroy();
  }

  #request(
    write: (wire: DriverConnection) => void,
    onRow?: PendingRequest["onRow"],
    readRows?: EncodedStatement["readRows"],
  ): Promise<Answer[]> {
    return new Promise((resolve, reject) => {
      if (!this.usable) return reject(alreadyEndedFailure(this.#endedBy));
      this.#requests.push({ resolve, reject, onRow, readRows, answers: [], fields: [], rows: [] });
      try {
        write(this.#parts.client.connection);
      } catch {
        this.fail(connectionFailure("PROTOCOL", "sent"));
      }
    });
  }

  #receive(message: DriverMessage): void {
    const [request] = this.#requests;
    const listeners = this.user?.listeners;
    if (message.name === "notification") {
      const { channel, payload, processId } = message;
      quietly(() => listeners?.onNotification?.({ channel, payload, processId }));
    } else if (message.name === "notice") {
      const fields = fieldsOf(message);
      if (request !== undefined) request.warning = syncWaitWarning(fields) ?? request.warning;
      quietly(() => listeners?.onNotice?.(noticeOf(fields)));
    } else if (message.name === "parameterStatus") {
      const { parameterName: name, parameterValue: value } = message;
      if (this.#parts.parameters.get(name) === value) this.#changed.delete(name);
      else this.#changed.set(name, value);
    } else if (message.name === "error") this.#receiveError(fieldsOf(message), request);
    else if (request === undefined) this.fail(connectionFailure("PROTOCOL", "sent"));
    else this.#receiveResult(message, request);
  }

  #receiveError(fields: ServerFields, request: PendingRequest | undefined): void {
    if (request === undefined) {
      return this.fail(
        isFatal(fields) ? serverFailure(fields, "sent") : connectionFailure("PROTOCOL", "sent"),
      );
    }
    this.#hasRefusedWrite ||= fields.code === "25006";
    request.failure = serverFailure(fields, "answering");
    if (request.failure.connection === "broken") this.fail(request.failure);
  }

  #decode(texts: RawRow, { read, rows }: NonNullable<PendingRequest["decoded"]>): void {
    try {
      const row = read(texts);
      if (row !== undefined) rows.push(row);
    } catch (failure) {
      this.fail(failure as Failure);
    }
  }

  #receiveResult(message: DriverMessage, request: PendingRequest): void {
    if (message.name === "dataRow") {
      if (request.decoded !== undefined) this.#decode(message.fields, request.decoded);
      else if (request.onRow === undefined) request.rows.push(message.fields);
      else request.onRow(message.fields);
    } else if (message.name === "rowDescription") {
      request.fields = message.fields.map(fieldOf);
      request.decoded = request.readRows && { read: request.readRows(request.fields), rows: [] };
      // The limit is for a script's last result, the only one that is returned.
      if (request.decoded !== undefined) {
        request.answers.findLast(({ fields }) => fields.length > 0)?.rows.splice(0);
      }
    } else if (message.name === "commandComplete" || message.name === "portalSuspended") {
      // As over HTTP, the command is the first word of the tag.
      const [command = "", ...rest] = (message.text ?? "").split(" ");
      const { decoded, fields } = request, count = Number(rest.at(-1)) || 0;
      const tag = command && `${command} ${count}`;
      request.answers.push(
        decoded === undefined
          ? toRawAnswer(fields, request.rows, tag)
          : Object.assign(answerOf({ rows: decoded.rows, fields, tag, warning: undefined }), {
            isDecoded: true,
          }),
      );
      request.decoded = undefined;
      request.fields = [];
      request.rows = [];
    } else if (message.name === "copyInResponse") {
      this.#parts.client.connection.sendCopyFail("holdfast/neon sends no data for COPY");
    } else if (message.name === "readyForQuery") {
      this.transactionState = STATES[message.status];
      this.#requests.shift();
      const { answers, failure, warning } = request;
      if (failure !== undefined) request.reject(failure);
      else request.resolve(warning ? answers.map((one) => ({ ...one, warning })) : answers);
    }
  }
}

function writeStatement(
  wire: DriverConnection,
  { text, params }: EncodedStatement,
  portal: string,
  rows: number,
): void {
  wire.parse({ text });
  wire.bind({ portal, values: params });
  wire.describe({ type: "P", name: portal });
  wire.execute({ portal, rows });
}
