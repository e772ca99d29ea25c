/**
 * `PrismaNeon` takes no pool: it makes one of the driver's own class for each `$connect()`.
 *
 * @module
 */

import type * as driver from "@neondatabase/serverless";
import { UsageError } from "../../../../src/errors.ts";
import { Pool } from "./classes.ts";

/** The members of `PrismaNeon` that `prismaAdapter` uses. */
export interface PrismaNeonFactory {
  /** Creates the adapter of one `PrismaClient`. */
  connect(): Promise<{ underlyingDriver(): Pick<driver.Pool, "options" | "emit"> }>;
}

/**
 * Makes a `PrismaNeon` of `@prisma/adapter-neon` use this entry's `Pool`, and returns it:
 * `new PrismaClient({ adapter: prismaAdapter(new PrismaNeon({ connectionString })) })`.
 */
export function prismaAdapter<Factory extends PrismaNeonFactory>(factory: Factory): Factory {
  if (typeof factory?.connect !== "function") throw new UsageError(EXPECTED);
  const connect = factory.connect.bind(factory);
  factory.connect = async () => {
    const adapter = await connect();
    // That pool has not connected yet, and has the adapter's listener for errors.
    const unused = adapter.underlyingDriver?.();
    if (!unused || Reflect.get(adapter, "client") !== unused) throw new UsageError(EXPECTED);
    const pool = new Pool(unused.options);
    pool.on("error", (...args: unknown[]) => unused.emit("error", ...args));
    return Object.assign(adapter, { client: pool });
  };
  return factory;
}

const EXPECTED =
  'prismaAdapter() takes new PrismaNeon(config) of @prisma/adapter-neon 6.6 to 7. Otherwise give a Pool of "holdfast/pg" to @prisma/adapter-pg';
