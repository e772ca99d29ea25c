/**
 * Keeps a `PrismaClient` from mixing sessions. Prisma 7 batches the `findUnique()` calls and transaction statements of
 * one tick, and sends the batch in the asynchronous context of the first call. The whole batch would run with the
 * first caller's role and settings (`adapters/shared/query-builders/prisma-guard.ts`).
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import { runSeparated } from "../../shared/query-builders/prisma-guard.ts";
import { setImmediate } from "./platform.ts";

/** A Prisma client extension, to be passed to `prisma.$extends()`. */
export interface PrismaExtension {
  /** The extension's name. */
  readonly name: string;
  /** The hook that Prisma calls for every operation. */
  readonly query: {
    $allOperations<Args, T>(
      call: { args: Args; query: (args: Args) => PromiseLike<T> },
    ): Promise<T>;
  };
}

/** The members of a `PrismaClient` that are used here. */
interface PrismaClient {
  $extends(extension: object): unknown;
  /** Private in Prisma 7. It collects the batches of a client and of all clients that extend it. */
  readonly _requestHandler?: { request?: (params: unknown) => PromiseLike<unknown> };
}

/**
 * Returns an extension that stops a shared `PrismaClient` from batching the calls of different sessions together. Each
 * session's calls start in a separate turn of the event loop. Apply it after all other extensions:
 * `prisma.$extends(prismaSessions(db))`. Once a session of `db` has had a tenant, Prisma 7's statements are refused
 * without it.
 */
export function prismaSessions(db: Holdfast): PrismaExtension {
  if (typeof db?.withSession !== "function") {
    throw new UsageError("prismaSessions takes a client: prisma.$extends(prismaSessions(db))");
  }
  const turns = new WeakMap<object, Promise<unknown>>();
  const hooks: PrismaExtension["query"] = {
    async $allOperations({ args, query }) {
      const session = db["~sessionOfTools"];
      if (!turns.has(session)) turns.set(session, nextTurn().then(() => turns.delete(session)));
      await turns.get(session);
      // A query of Prisma starts when it is awaited.
      return await runSeparated(db, async () => await query(args));
    },
  };
  const name = "holdfast";
  // A hook covers only the client that `$extends` returns. An extension that is a function gets the original client, and
  // so can cover that one too.
  const extend = (client: PrismaClient): unknown => {
    const handler = client["_requestHandler"];
    if (typeof handler?.request !== "function") return client.$extends({ name, query: hooks });
    const covered = Reflect.get(handler, COVERED) as WeakSet<Holdfast> | undefined ?? new WeakSet();
    if (!covered.has(db)) {
      Reflect.set(handler, COVERED, covered.add(db));
      const query = handler.request.bind(handler);
      handler.request = (args) => hooks.$allOperations({ args, query });
    }
    return client.$extends({ name });
  };
  Object.defineProperty(extend, "name", { value: name, enumerable: true });
  return Object.assign(extend, { query: hooks });
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Marks a request handler, because an application may extend one client in each request. */
const COVERED = Symbol("holdfast.prisma");
