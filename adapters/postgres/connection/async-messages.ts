/**
 * What the server says beside its answers: who it is, by what a statement can be stopped, and its notices.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Role } from "../../../src/model/endpoint.ts";
import type { ServerWarning } from "../../../src/model/result.ts";
import type { Connection, Notification } from "../../../src/ports.ts";
import type { ProcessOf } from "../admin/server-processes.ts";
import type { BackendKey } from "../protocol/cancel-request.ts";
import { noticeOf } from "../protocol/failure.ts";
import type { ServerFields } from "../protocol/error-fields.ts";
import { syncWaitWarning } from "../protocol/sync-wait.ts";
import type { Target } from "../config/options.ts";

/** What PostgreSQL's `initdb` and administrators call it. */
const UTC: ReadonlySet<string> = new Set([
  "UTC",
  "Etc/UTC",
  "GMT",
  "Etc/GMT",
  "UCT",
  "Etc/UCT",
  "Zulu",
]);

/** What one connection was told so far. */
export class AsyncMessages {
  role: Role | undefined;
  /** `default_transaction_read_only`, which PostgreSQL tells from 14 on. */
  onlyReads = false;
  key: BackendKey | undefined;
  /** Who serves this session, for as long as it lasts; `undefined`: it is not known, or may be another one each time. */
  process: ProcessOf | undefined;
  /** The session reads a time without a zone as UTC's. */
  isUtc = false;
  /**
   * Whether the answers come through a pooler: what it told at login some server said at some time, and the next
   * statement may be another session's.
   */
  isPooled: boolean;
  readonly #target: Target;
  #warning: ServerWarning | undefined;

  constructor(target: Target) {
    this.#target = target;
    this.isPooled = target.hyperdrive !== undefined;
  }

  /** Hears which process of which server answers; `undefined`: it does not tell. The key names whose line this is. */
  servedBy(processId: number | undefined, server: unknown): void {
    if (processId !== undefined && processId === this.key?.pid) {
      if (typeof server === "string") this.process = { processId, server };
      return;
    }
    this.isPooled = true;
    this.role = undefined;
    this.onlyReads = false;
  }

  readNotice(fields: ServerFields, listener: Connection["onNotice"]): void {
    this.#warning = syncWaitWarning(fields) ?? this.#warning;
    try {
      this.#target.onNotice?.(fields);
      listener?.(noticeOf(fields));
    } catch {
      // An observer's trouble is its own.
    }
  }

  readNotification(notification: Notification, listener: Connection["onNotification"]): void {
    try {
      listener?.(notification);
    } catch {
      // As above.
    }
  }

  /** A run-time parameter, in the frame at `at`. */
  readParameterStatus(bytes: Buffer, at: number, end: number): void {
    const [name, value] = bytes.toString("utf8", at + 5, end).split("\0");
    if (name === "TimeZone") this.isUtc = UTC.has(value ?? "");
    if (this.isPooled) return;
    if (name === "in_hot_standby") this.role = value === "on" ? "replica" : "primary";
    if (name === "default_transaction_read_only") this.onlyReads = value === "on";
  }

  readBackendKey(bytes: Buffer, at: number): void {
    // Nobody has said what a cancel does that goes to Hyperdrive.
    if (this.#target.hyperdrive !== undefined) return;
    this.key = { pid: bytes.readUInt32BE(at + 5), secret: bytes.readUInt32BE(at + 9) };
  }

  /** What the statement that is over was warned of. */
  takeWarning(): ServerWarning | undefined {
    const warning = this.#warning;
    this.#warning = undefined;
    return warning;
  }
}
