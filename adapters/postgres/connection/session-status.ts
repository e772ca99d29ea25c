/**
 * What the server has reported of its session: its run-time parameters, and the key that cancels a statement.
 *
 * @module
 */

import type { Role } from "../../../src/model/endpoint.ts";
import type { BackendKey } from "../protocol/cancel-request.ts";
import type { OutputSettings } from "../types/date-styles.ts";

/** What PostgreSQL's `initdb` and administrators call it. */
const UTC = /^(?:(?:Etc\/)?(?:UTC|GMT|UCT)|Zulu)$/;

/**
 * PgBouncer does not name itself. It welcomes a client with the server's parameters, and then with those that it tracks, in
 * an order of its own (`varcache.c`; the first two changed places in 1.20).
 */
const PGBOUNCER_WELCOME =
  / server_version .*(?:client_encoding DateStyle|DateStyle client_encoding) TimeZone standard_conforming_strings application_name $/;
const MAX_WELCOME_LENGTH = 1_024;

/** One connection's. */
export class SessionStatus implements OutputSettings {
  key: BackendKey | undefined;
  /** The answers come through a pooler: the next statement may be another session's. */
  isPooled: boolean;
  isPgBouncer = false;
  /** The session reads a time without a zone as UTC's. */
  isUtc = false;
  /** The `DateStyle` that the server reported last is ISO. */
  isIso = false;
  /** `DateStyle` or `TimeZone` may have been set since the last Sync. The server reports them only at the next one. */
  isOutputChanging = false;
  extraFloatDigits = 1;
  readonly #parameters = new Map<string, string>();

  constructor(isPooled: boolean) {
    this.isPooled = isPooled;
  }

  /** Unknown behind a pooler: what that reports, some server said at some time. */
  get role(): Role | undefined {
    return this.isPooled ? undefined : this.#role;
  }

  /** Also a pooler's word: for a server that answers no question about its role. */
  get reportedRole(): Role | undefined {
    return this.#role;
  }

  /** `default_transaction_read_only`, which PostgreSQL reports from 14 on. */
  get onlyReads(): boolean {
    return !this.isPooled && this.#onlyReads;
  }

  /**
   * Results may come in the binary format. A server that reports its role is PostgreSQL itself; a pooler may prepare a
   * statement anew, with other columns; and in another style than ISO the text of a date may be refused as ambiguous.
   */
  get allowsBinary(): boolean {
    return this.isIso && this.role !== undefined;
  }

  /** It is PostgreSQL itself, and its dates can be read without the settings that it reports only at a Sync. */
  get allowsSharedSync(): boolean {
    return this.allowsBinary;
  }

  get dateStyle(): string | undefined {
    return this.isOutputChanging ? undefined : this.#parameters.get("DateStyle");
  }

  get timeZone(): string | undefined {
    return this.isOutputChanging ? "" : this.#parameters.get("TimeZone");
  }

  get isUtf8(): boolean {
    return this.#parameters.get("server_encoding") === "UTF8";
  }

  #role: Role | undefined;
  #onlyReads = false;
  /** The names of the parameters that came before the key. */
  #welcome = " ";

  /** Takes a ParameterStatus. */
  set(name = "", value = ""): void {
    if (this.key === undefined && this.#welcome.length < MAX_WELCOME_LENGTH) {
      this.#welcome += `${name.slice(0, MAX_WELCOME_LENGTH)} `;
      if (name === "application_name") this.isPgBouncer = PGBOUNCER_WELCOME.test(this.#welcome);
    }
    if (name === "in_hot_standby") this.#role = value === "on" ? "replica" : "primary";
    if (name === "default_transaction_read_only") this.#onlyReads = value === "on";
    if (name === "DateStyle") this.isIso = value.startsWith("ISO");
    if (name === "TimeZone") this.isUtc = UTC.test(value);
    if (/^(?:TimeZone|DateStyle|server_encoding)$/.test(name)) this.#parameters.set(name, value);
  }
}
