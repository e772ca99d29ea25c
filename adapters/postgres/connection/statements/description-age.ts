/**
 * How long a statement's description is used. A prepared statement keeps its parameter types for life, and the server does
 * not report that a migration has made others right.
 *
 * @module
 */

import { createHash, randomUUID } from "node:crypto";
import type { PreparedStatement } from "./prepared-statement.ts";

/** After this time a statement is described and parsed anew, which costs one round trip (our choice). */
export const MAX_STATEMENT_AGE_MS = 60_000;

/** When something was asked of the server. */
export interface Moment {
  readonly at: number;
  /** The `schemaVersion` of that time. */
  readonly schema: string;
}

/** A description and its age, which every copy keeps: a statement that is parsed with declared types gets those back. */
export interface DatedStatement extends PreparedStatement {
  readonly described?: Moment;
  /** Its text sets `search_path` or the like (`session-changes.ts`). Other prepared texts need not be looked at again. */
  readonly hasChanges?: boolean;
}

/**
 * Changes with all DDL that this process sends. It is one for all connectors, because the same database may be behind a
 * replica, a pooler or the client of a migration.
 */
let version = "";

/** The version of the schemas, as far as this process has changed them. */
export function schemaVersion(): string {
  return version;
}

/** Outdates every description. */
export function schemaChanged(): void {
  version = randomUUID();
}

/** Whether a description may still be used. The clock may have been set back. */
export function isCurrent({ described }: DatedStatement, now: Moment): boolean {
  return described?.schema === now.schema && Math.abs(now.at - described.at) < MAX_STATEMENT_AGE_MS;
}

/**
 * The comment that ends a text which a pooler is to prepare. The pooler finds a statement by its text for as long as the
 * server's session lasts, so other settings, another schema and a later time need another text.
 */
export function poolerMark(settings: string, { at, schema }: Moment): string {
  const period = Math.floor(at / MAX_STATEMENT_AGE_MS);
  const hash = createHash("sha256").update(`${period} ${schema} ${settings}`).digest("hex");
  // On a line of its own: the text may end in a comment.
  return `\n-- ${hash.slice(0, 16)}`;
}
