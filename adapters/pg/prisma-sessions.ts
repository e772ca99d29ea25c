/**
 * Keeps a `PrismaClient` from mixing sessions. Prisma 7 collects the `findUnique()` calls and the statements of
 * transactions that are made in one tick, and sends all of them in the asynchronous context of the first. The pool cannot
 * tell, and would give them the first caller's role and settings.
 *
 * @module
 */

import { setImmediate } from "node:timers/promises";
import { UsageError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import { type Known, knownOf } from "./client-group.ts";

/** What `$extends` of a `PrismaClient` takes. */
export interface PrismaExtension {
  readonly name: string;
  readonly query: {
    $allOperations<Args, T>(
      call: { args: Args; query: (args: Args) => PromiseLike<T> },
    ): Promise<T>;
  };
}

/**
 * An extension for a `PrismaClient` that several requests share: `prisma.$extends(prismaSessions(db))`, after all other
 * extensions. Each session's calls get a turn of the event loop to themselves, so Prisma combines only those.
 */
export function prismaSessions(db: Holdfast): PrismaExtension {
  if (typeof db?.withSession !== "function") {
    throw new UsageError("prismaSessions takes a holdfast: prisma.$extends(prismaSessions(db))");
  }
  knownOf(db.sessionOfTools.internals.client).isAwareOfPrisma = true;
  const turns = new WeakMap<object, Promise<unknown>>();
  return {
    name: "holdfast",
    query: {
      async $allOperations({ args, query }) {
        const session = db.sessionOfTools;
        if (!turns.has(session)) {
          turns.set(
            session,
            setImmediate().then(() => turns.delete(session)),
          );
        }
        await turns.get(session);
        return await query(args);
      },
    },
  };
}

/** Prisma names each column with its schema and table, and ends each read with an offset. */
const OF_PRISMA = /^SELECT "\w+"\."\w+"\."\w+".* OFFSET \$\d+$/;

/** For a statement with settings. Only a warning: the text is no proof, and a client for each request is safe. */
export function warnOfPrisma(known: Known, text: string): void {
  if (known.isAwareOfPrisma || !OF_PRISMA.test(text)) return;
  known.isAwareOfPrisma = true;
  // oxlint-disable-next-line no-console -- nothing else would show it before a tenant gets another's rows
  console.warn(
    "holdfast: a PrismaClient that requests share may send one request's findUnique() or $transaction() with the " +
      'role and settings of another. Use prisma.$extends(prismaSessions(db)), from "holdfast/pg".',
  );
}
