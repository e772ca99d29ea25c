/**
 * What both drivers do with a statement, and holdfast does in another way: timeouts, several statements in one text, row
 * counts, and errors.
 *
 * @module
 */

import {
  type AnyHoldfastError,
  type Holdfast,
  QueryError,
  type Result,
  type Session,
  UsageError,
} from "../../../mod.ts";
import { Failure, type ServerReport } from "../../../src/model/failure.ts";
import { FAILURE } from "../../../src/outcomes/error-details.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { controlsTransaction, LONE_CONTROL } from "../../shared/query-builders/lone-statement.ts";
import { isTransactionOrReserved } from "../../shared/query-builders/session.ts";

export { controlsTransaction };
export { timeoutOf } from "../../shared/query-builders/session.ts";

/** Throws the server's error for several statements in the extended protocol. holdfast would send them as a script. */
export function refuseScript({ classification }: Plan): void {
  if (classification.statements <= 1) return;
  const message = "cannot insert multiple commands into a prepared statement";
  throw new QueryError(message, "42601", { severity: "ERROR", routine: "exec_parse_message" });
}

/** Throws if a statement needs its connection for longer than it runs. */
export function refuseSessionUse(plan: Plan, advice: string): void {
  const problem = controlsTransaction(plan) ? LONE_CONTROL : plan.loss?.[0];
  if (problem !== undefined) throw new UsageError(`${problem}. ${advice}`);
}

/** The number in the server's command tag. Most commands have none. */
export function rowCountOf({ command = "", rows, rowsAffected }: Result<unknown>): number | null {
  const hasCount = /^(?:SELECT|INSERT|UPDATE|DELETE|MERGE|MOVE|FETCH|COPY)$/.test(command);
  return hasCount ? rowsAffected || rows.length : null;
}

/** An error as the server sent it. */
export interface ServerError extends ServerReport {
  readonly code: string;
  readonly message: string;
}

/** The server's error behind one of holdfast, with the values that holdfast has removed. `undefined`: it sent none. */
export function serverErrorOf(error: AnyHoldfastError): ServerError | undefined {
  const { sqlState: code } = error;
  if (code === undefined) return undefined;
  for (let one: unknown = error; one instanceof Error; one = one.cause) {
    const failure: unknown = (one as { [FAILURE]?: () => unknown })[FAILURE]?.();
    if (failure instanceof Failure && failure.code === code) {
      return { ...failure.report, code, message: failure.message };
    }
  }
  const { message, severity = "ERROR", routine } = error;
  return { code, message, severity, ...routine && { routine } };
}

/** Stands for a feature of the driver that is left out. */
export function leftOut(name: string, replacement: string): () => never {
  return function refuse() {
    throw new UsageError(`holdfast/compat has no ${name}. ${replacement}`);
  };
}

/** The holdfast client or session that was given in place of a URL, if any. */
export function clientIn(
  target: unknown,
  dialect: Dialect = "postgres",
): Holdfast | Session | undefined {
  if (typeof target !== "object" || target === null) return undefined;
  if (!("reserve" in target) && !isTransactionOrReserved(target)) return undefined;
  if (isTransactionOrReserved(target) || (target as Session).dialect !== dialect) {
    throw new UsageError(
      `Pass a holdfast client or session of ${
        dialect === "mysql" ? "MySQL" : "PostgreSQL"
      }. For a transaction there is lazySql(tx)`,
    );
  }
  return target as Session;
}
