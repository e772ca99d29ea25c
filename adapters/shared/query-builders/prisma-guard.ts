/**
 * Refuses the statements of a `PrismaClient` that may mix tenants. Prisma 7 collects the `findUnique()` calls and the
 * statements of transactions for one tick, and sends them all in the asynchronous context of the first call
 * (`DataLoader.ts` in @prisma/client). `$transaction([one])` sends its statement alone, so that can be any statement.
 * `prismaSessions` keeps the sessions apart, and marks the calls that it has seen.
 *
 * @module
 */

import { type Holdfast, type Session, UsageError } from "../../../mod.ts";
import type { AsyncLocal } from "../../../src/ports/runtime.ts";
import { quietly } from "../../../src/model/quietly.ts";
import { transactionCommand } from "../../../src/statement/transaction-control.ts";
import { isClient } from "./session.ts";

/** For each client, whether the running code comes from a call that has passed `prismaSessions`. */
const marks = new WeakMap<Holdfast, AsyncLocal<true> | undefined>();

/** Runs a call of Prisma that shares its tick with no other session of `db`. */
export function runSeparated<T>(db: Holdfast, work: () => T): T {
  if (!marks.has(db)) marks.set(db, db["~sessionOfTools"]["~parts"].client.runtime.asyncLocal?.());
  const mark = marks.get(db);
  return mark ? mark.run(true, work) : work();
}

/**
 * The error for a statement that is made now, if Prisma may have sent it for another tenant's session. The current
 * session does not decide: a tenant's call may be sent in the context of a caller without one.
 *
 * @param options what the driver was given beside the text, or with it
 */
export function prismaRefusal(
  db: Holdfast | Session,
  text: unknown,
  options: object | undefined,
): Error | undefined {
  // Over a session, every statement runs in that one.
  if (!options || !isClient(db) || !db["~scoped"]().hadTenant) return undefined;
  if (marks.get(db)?.getStore() || !isOfAdapter(options) || isControl(text)) return undefined;
  return new UsageError(MIXES);
}

/** `money` and `json`. */
const [MONEY, JSON_TEXT] = [790, 114];

interface AdapterOptions {
  readonly name?: unknown;
  readonly rowMode?: unknown;
  readonly arrayMode?: unknown;
  readonly types?: { getTypeParser(type: number, format: string): (text: string) => unknown };
}

/**
 * Prisma's adapters for `pg` and Neon ask for rows as arrays, with parsers of their own: `money` loses its first
 * character, and JSON stays a text (`conversion.ts` of each). That for `pg` is also known by its fields, of which the
 * first is a name without a value.
 */
function isOfAdapter(options: AdapterOptions): boolean {
  const { name, rowMode, arrayMode, types } = options;
  if (!types || rowMode !== "array" && arrayMode !== true) return false;
  if (name === undefined && Object.keys(options).join() === "name,text,values,rowMode,types") {
    return true;
  }
  const parse = (type: number, text: string) => types.getTypeParser(type, "text")(text);
  return quietly(() => parse(MONEY, "#1") === "1" && parse(JSON_TEXT, "1") === "1") === true;
}

/** Prisma begins and ends an interactive transaction past its extensions, and in the caller's own context. */
function isControl(text: unknown): boolean {
  if (typeof text !== "string" || text.includes(";")) return false;
  return text.startsWith("SET TRANSACTION ISOLATION LEVEL ") ||
    transactionCommand(text, "postgres") !== undefined;
}

const MIXES =
  "Prisma 7 may send one request's findUnique() or $transaction() with the role and settings of another, and this " +
  "client has sessions with tenants. Nothing was sent. Use prisma.$extends(prismaSessions(db)), from " +
  '"holdfast/pg" or "holdfast/compat/neon-serverless"';
