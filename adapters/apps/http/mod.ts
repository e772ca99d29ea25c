/**
 * `holdfast/hono`: the HTTP API, for operators and for callers that cannot use a database driver. Also exports Hono
 * middleware that gives each request its own session.
 *
 * @module
 */

export type { Connector, Holdfast, Session, SessionOptions } from "../../../mod.ts";
export { holdfastApp } from "./app.ts";
export type { AllowedStatements, EdgeOptions, HttpApiOptions } from "./options.ts";
export { holdfastMiddleware, type MiddlewareOptions, type SessionEnv } from "./middleware.ts";
export type { Caller, Scope, TokenEntry } from "./access/scope.ts";
export { hashToken, newToken } from "./access/tokens.ts";
export type { AdminAction, AuditRecord } from "./events/audit.ts";
export { type EdgeLimits, type HttpApiLimits, LIMIT_TABLE, type LimitRow } from "./limits/table.ts";
export type {
  BodyProblem,
  Problem,
  ProblemBody,
  RefusalCode,
} from "../../shared/api-format/problem.ts";
export type {
  QueryBody,
  ResultBody,
  StatementBody,
  TransactionBody,
  TransactionResultBody,
} from "../../shared/api-format/statement.ts";
