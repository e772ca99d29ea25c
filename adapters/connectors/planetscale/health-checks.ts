/**
 * The queries of health checks. Vitess does not support every variable and statement, and a user may lack privileges.
 * An unsupported or forbidden query is not repeated, and does not count as a failure of the endpoint.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer, Row } from "../../../src/model/result.ts";
import type { Vitals } from "../../../src/ports/connector.ts";
import type { RoleReport } from "../../../src/model/role-report.ts";

/** Runs a statement without parameters. Rejects with a `Failure`. */
export type RunHealthQuery = (text: string) => Promise<Answer>;

const READ_ONLY = "select @@global.read_only as read_only";
const ALIVE = "select 1 as alive";

/**
 * Queries for replication lag, tried in order: for Vitess (one row per tablet, that is, per MySQL instance), for MySQL
 * 8.0.22+ or MariaDB 10.5+, and for older servers.
 */
const LAG_QUERIES = [
  "show vitess_replication_status",
  "show replica status",
  "show slave status",
] as const;
/** The columns that hold the lag in seconds. The value is NULL while replication is stopped. */
const LAG_COLUMNS = ["ReplicationLag", "Seconds_Behind_Source", "Seconds_Behind_Master"] as const;

/**
 * The health checks of one endpoint. All connections to the endpoint share this object, which records the queries that
 * the server does not support.
 */
export class PlanetscaleHealthChecks {
  readonly #isReplica: boolean;
  #isRefusing = false;
  #reportsReadOnly = true;
  /** The last value of `read_only` that the server reported. */
  #wasReadOnly: boolean | undefined;
  #lagQueries: readonly string[] = LAG_QUERIES;

  /** @param isReplica whether the connector has `target: "replica"` */
  constructor(isReplica: boolean) {
    this.#isReplica = isReplica;
  }

  /** Whether a shard has had no primary for a request, and no health check has succeeded since. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  noteRefusal(): void {
    this.#isRefusing = true;
  }

  /**
   * The endpoint is a replica if `read_only` is on or the connector has `target: "replica"`. Otherwise it is a primary,
   * also if the server does not report `read_only`.
   */
  async role(run: RunHealthQuery): Promise<RoleReport> {
    const isReadOnly = await this.#isReadOnly(run);
    this.#isRefusing = false;
    return { role: this.#isReplica || isReadOnly ? "replica" : "primary" };
  }

  /**
   * Measures a replica's lag, which MySQL reports in whole seconds. Connection counts are omitted: the limiting
   * resource is Vitess's pools, and MySQL's counts do not show their usage.
   */
  async vitals(run: RunHealthQuery, known?: RoleReport): Promise<Vitals> {
    if ((known ?? await this.role(run)).role === "primary") return {};
    for (const query of this.#lagQueries) {
      const answer = await this.#runIfSupported(run, query);
      if (answer === undefined) {
        this.#lagQueries = this.#lagQueries.filter((other) => other !== query);
        continue;
      }
      const seconds = lagOf(answer.rows);
      return seconds === undefined ? {} : { lagMs: seconds * 1_000 };
    }
    return {};
  }

  async #isReadOnly(run: RunHealthQuery): Promise<boolean> {
    if (this.#reportsReadOnly) {
      const answer = await this.#runIfSupported(run, READ_ONLY);
      const reported = answer?.rows[0]?.["read_only"];
      if (reported !== undefined && reported !== null) return this.#wasReadOnly = isOn(reported);
      // Stop sending the query only if it has never worked. Otherwise the error is assumed to be temporary, and the
      // last value is returned so that a replica is not mistaken for a primary.
      this.#reportsReadOnly = this.#wasReadOnly !== undefined;
    }
    await run(ALIVE);
    return this.#wasReadOnly ?? false;
  }

  /** Runs a query. Returns `undefined` if the query is unsupported or forbidden. */
  async #runIfSupported(run: RunHealthQuery, text: string): Promise<Answer | undefined> {
    try {
      return await run(text);
    } catch (error) {
      if (error instanceof Failure && isUnsupportedOrForbidden(error)) return undefined;
      throw error;
    }
  }
}

/**
 * MySQL and Vitess codes of an unsupported or forbidden query: access denied, missing privilege, unknown variable or
 * table, syntax error, not supported.
 */
const UNSUPPORTED_OR_FORBIDDEN: ReadonlySet<string> = new Set(
  ("1044 1045 1142 1143 1193 1227 1235 1238 1105 1146 1064 1047 " +
    "PERMISSION_DENIED UNIMPLEMENTED INVALID_ARGUMENT NOT_FOUND FAILED_PRECONDITION").split(" "),
);

function isUnsupportedOrForbidden({ origin, phase, code, connection }: Failure): boolean {
  return origin === "server" && phase !== "connecting" && connection === "usable" &&
    code !== undefined && UNSUPPORTED_OR_FORBIDDEN.has(code);
}

function isOn(value: unknown): boolean {
  return /^(?:[1-9]\d*|on|no_lock.*)$/i.test(String(value));
}

/** The largest lag among the tablets, in seconds, because any tablet may serve a read. */
function lagOf(rows: readonly Row[]): number | undefined {
  const reported = rows.flatMap((row) => LAG_COLUMNS.map((column) => row[column]))
    .filter((value) => value !== undefined && value !== null && value !== "")
    .map(Number).filter((seconds) => seconds >= 0);
  return reported.length === 0 ? undefined : Math.max(...reported);
}
