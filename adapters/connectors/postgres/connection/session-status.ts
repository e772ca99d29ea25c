/**
 * The session state that the server reports: run-time parameters and the cancel key.
 *
 * @module
 */

import type { Role } from "../../../../src/model/endpoint.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { TRACKED } from "../../../shared/postgres/admin/local-settings.ts";
import { SUPAVISOR } from "../../../shared/postgres/connecting/supavisor.ts";
import type { BackendKey } from "../../../shared/postgres/protocol/cancel-request.ts";
import type { OutputSettings } from "../../../shared/postgres/types/date-styles.ts";
import { type TimeZone, timeZoneOf, UTC } from "../../../shared/postgres/types/time-zone.ts";

/**
 * PgBouncer does not identify itself, so it is recognised by the order of its ParameterStatus messages: first the
 * server's parameters, then those it tracks (`varcache.c`; the first two were swapped in 1.20).
 */
const PGBOUNCER_WELCOME =
  / server_version .*(?:client_encoding DateStyle|DateStyle client_encoding) TimeZone standard_conforming_strings application_name $/;
const MAX_WELCOME_LENGTH = 1_024;
/** PostgreSQL 18 reports 15 settings, and extensions add a few (our choice). */
const MAX_REPORTS = 64;

/** The reported session state of one connection. */
export class SessionStatus implements OutputSettings {
  key: BackendKey | undefined;
  /** Whether the connection leads through a pooler, so that the next statement may run in another session. */
  isPooled: boolean;
  isPgBouncer = false;
  /** Whether the login has reported Supavisor's `application_name`. */
  namesSupavisor = false;
  sentToProxy: Connection["sentToProxy"];
  /** The reported role, even from a pooler. A fallback for servers that refuse every role query. */
  reportedRole: Role | undefined;
  /**
   * Whether the session has no user, because the backend was not started by a login. Whatever accepts the connections, such
   * as PGlite's socket server, then mixes the messages of all clients in this one session.
   */
  isSingleUser = false;
  /**
   * What becomes of the statements before one Sync, by the login's test (`login-queries.ts`). `whole`: they reach one
   * server as one transaction. `split`: a proxy routes each by itself. Statements that are sent with the login assume
   * `whole`, and are discarded otherwise.
   */
  pipelining: "whole" | "split" | "unknown" = "whole";
  /** The `TimeZone` that the server reported last. Before the login's report, that of the last login is assumed. */
  reportedZone: TimeZone;
  /** The zone that the request whose response is being read has set, and that the server has not reported yet. */
  unreportedZone: TimeZone | undefined;
  /** The `DateStyle` that the server reported last is ISO. */
  isIso = false;
  /** `DateStyle` or `TimeZone` may have been set since the last Sync. The server reports them only at the next Sync. */
  isOutputChanging = false;
  extraFloatDigits = 1;
  /** The `TRACKED` settings, by their names in lower case. */
  readonly parameters: Map<string, string> = new Map();
  /** All reported settings, by the server's names. */
  readonly reports: Map<string, string> = new Map();
  onReport: ((name: string, value: string) => void) | undefined;

  constructor(isHyperdrive: boolean, assumedZone: TimeZone = UTC) {
    this.reportedZone = assumedZone;
    this.isPooled = isHyperdrive;
    this.sentToProxy = isHyperdrive ? "nothing" : undefined;
  }

  /** Whether each statement waits for the result of the one before it, and none is prepared, as with `pg`. */
  get isSequential(): boolean {
    return this.pipelining !== "whole";
  }

  /** The server's role. Unknown behind a pooler, whose report may be stale or from another server. */
  get role(): Role | undefined {
    return this.isPooled || this.isSequential ? undefined : this.reportedRole;
  }

  /** `default_transaction_read_only`, which PostgreSQL reports from 14 on. */
  get onlyReads(): boolean {
    return !this.isPooled && this.#onlyReads;
  }

  /**
   * Whether results may use the binary format. This needs a direct connection to real PostgreSQL, which a known role
   * proves: a pooler may prepare a statement again, with other columns. It also needs the ISO `DateStyle`: in other
   * styles the driver rejects ambiguous dates, so text and binary results would differ.
   */
  get allowsBinary(): boolean {
    return this.isIso && this.role !== undefined;
  }

  get dateStyle(): string | undefined {
    return this.isOutputChanging ? undefined : this.parameters.get("datestyle");
  }

  /** The zone of the rows that are being read. */
  get timeZone(): TimeZone {
    return this.unreportedZone ?? this.reportedZone;
  }

  get isUtf8(): boolean {
    return this.parameters.get("server_encoding") === "UTF8";
  }

  /** Whether no setting has been reported yet, as while statements are sent with the password. */
  get isUnreported(): boolean {
    return this.#welcome === " " && !this.key;
  }

  #onlyReads = false;
  /** The names of the parameters received before BackendKeyData, for recognising PgBouncer. */
  #welcome = " ";

  /** Records a ParameterStatus message. */
  set(name = "", value = ""): void {
    if (!this.key && this.#welcome.length < MAX_WELCOME_LENGTH) {
      this.#welcome += `${name.slice(0, MAX_WELCOME_LENGTH)} `;
      if (name === "application_name") {
        this.isPgBouncer = PGBOUNCER_WELCOME.test(this.#welcome);
        this.namesSupavisor = value === SUPAVISOR;
      }
    }
    if (name === "session_authorization" && value === "") this.isSingleUser = true;
    if (name === "in_hot_standby") this.reportedRole = value === "on" ? "replica" : "primary";
    if (name === "default_transaction_read_only") this.#onlyReads = value === "on";
    if (name === "DateStyle") this.isIso = value.startsWith("ISO");
    if (name === "TimeZone") this.reportedZone = timeZoneOf(value);
    if (TRACKED.test(name)) this.parameters.set(name.toLowerCase(), value);
    if (this.reports.size < MAX_REPORTS) this.reports.set(name, value);
    this.onReport?.(name, value);
  }
}
