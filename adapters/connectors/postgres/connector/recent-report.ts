/**
 * The role report that a primary has just given to one of this process's clients. The role query takes a new backend
 * about half as long as its start, and a program that creates a client per request would send it with every login.
 *
 * A primary changes its role, its timeline or its cluster only by a restart, which the identity query shows. The login
 * itself reports read-only mode. Positions and counters may be as old as the report.
 *
 * @module
 */

import type { LoginReport } from "../../../../src/ports/connector.ts";

/** How long after a report new logins do without the role query: a tenth of the default interval of health checks. */
export const RECENT_REPORT_MS = 1_000;

/** What a login has shown without the role query. */
export interface LoginFacts {
  /** The server's start time. `undefined` behind a pooler, where the next statement may reach another server. */
  readonly server: string | undefined;
  readonly isWritablePrimary: boolean;
}

/** A report, and when it arrived. */
export interface DatedReport extends LoginReport {
  readonly at: number;
}

/** The last report of one address and login. Plain data. */
export class RecentReport {
  #last: DatedReport | undefined;

  /** The report that a login may count on if it begins now. */
  find(now: number): DatedReport | undefined {
    return this.#last && now - this.#last.at < RECENT_REPORT_MS ? this.#last : undefined;
  }

  /** Keeps a login's own report, if later logins can confirm it. */
  note(answer: LoginReport | undefined, login: LoginFacts, now: number): void {
    this.#last = answer && isConfirmed(answer, login) ? { ...answer, at: now } : undefined;
  }

  /** The found report as this login's own. `undefined`: the server has changed, and has to be asked. */
  confirm(found: DatedReport, login: LoginFacts, now: number): LoginReport | undefined {
    if (!isConfirmed(found, login)) {
      this.#last = undefined;
      return undefined;
    }
    const { report, report: { reportedAt }, elapsedMs, at } = found;
    // A client relates the server's clock to its own by the moment at which a report arrives.
    const clock = reportedAt === undefined ? {} : { reportedAt: reportedAt + now - at };
    return { report: { ...report, ...clock }, elapsedMs };
  }
}

function isConfirmed({ report }: LoginReport, { server, isWritablePrimary }: LoginFacts): boolean {
  return isWritablePrimary && server !== undefined && report.server === server &&
    report.role === "primary" && report.refusesWrites !== true && report.isReadOnly !== true;
}
