/** A primary with a replica, an ordinary role, and both kinds of pool over them. */

import pg from "pg";
import { afterAll, afterEach, beforeAll } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool, type PoolOptions } from "../../../../adapters/integrations/pg/mod.ts";
import {
  createHoldfast,
  findHoldfastError,
  type Holdfast,
  type HoldfastOptions,
} from "../../../../mod.ts";
import { type Cluster, startCluster } from "../../../support/cluster/mod.ts";

export interface Ground {
  readonly cluster: Cluster;
  /** A session of the ordinary role beside the pools. */
  readonly other: pg.Client;
  holdfast(options?: Partial<HoldfastOptions>): Holdfast;
  pool(options?: PoolOptions, ofHoldfast?: Partial<HoldfastOptions>): pg.Pool;
  /** What `work` comes to over `pg.Pool`, and then over `holdfast/pg`. */
  both(work: (pool: pg.Pool) => Promise<unknown>, options?: PoolOptions): Promise<unknown[]>;
}

export const FROM_REPLICA = { readPreference: "secondaryPreferred" } as const;

/** Sets it up for a file. `schema` is run by the ordinary role; what a test opens is closed after it. */
export function ground(schema: string): Ground {
  let cluster: Cluster;
  let other: pg.Client;
  const closers: (() => Promise<unknown>)[] = [];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    other = new pg.Client(cluster.primary.url());
    await other.connect();
    await other.query(schema);
    await cluster.waitCaughtUp();
  });
  afterEach(async () => {
    for (const close of closers.splice(0).reverse()) await close();
  });
  afterAll(async () => {
    await other?.end();
    await cluster?.stop();
  });
  const holdfast: Ground["holdfast"] = (options) => {
    const db = createHoldfast({
      endpoints: cluster.nodes.map((node) => ({
        id: node.name,
        connector: postgres(node.url()),
      })),
      ...options,
    });
    closers.push(() => db.close());
    return db;
  };
  const pool: Ground["pool"] = (options, ofHoldfast) => new Pool(holdfast(ofHoldfast), options);
  return {
    get cluster() {
      return cluster;
    },
    get other() {
      return other;
    },
    holdfast,
    pool,
    async both(work, options) {
      const real = new pg.Pool({ ...options, connectionString: cluster.primary.url() });
      const outcomes = [];
      for (const one of [real, pool(options)]) {
        outcomes.push(await work(one));
        await one.end();
      }
      return outcomes;
    },
  };
}

/** The first value of the first row. */
export async function valueOf(
  on: pg.Pool | pg.ClientBase,
  text: string,
  values: unknown[] = [],
): Promise<unknown> {
  return (await on.query({ text, values, rowMode: "array" })).rows[0]?.[0];
}

/** The fields of an error, with holdfast's error as `original`. */
export function withOriginal(error: Error): object {
  return { ...error as object, message: error.message, original: findHoldfastError(error) };
}
