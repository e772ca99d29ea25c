/** One real server for the tests of a file, and clients of it that are closed after each test. */

import { afterAll, afterEach, beforeAll } from "vitest";
import { postgres, type PostgresOptions } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { type AdminRow, type Cluster, startCluster } from "../../support/cluster/mod.ts";

export interface OneServer {
  /** Runs a statement on a connection that is not holdfast's. */
  readonly sql: (text: string) => Promise<readonly AdminRow[]>;
  readonly url: () => string;
  readonly holdfast: (options?: Omit<PostgresOptions, "url">) => Holdfast;
}

/** Call it inside `describe`. */
export function oneServer(setup: string, grants: readonly string[] = []): OneServer {
  const open: Holdfast[] = [];
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, grants });
    await cluster.primary.query(setup);
  });
  afterEach(async () => {
    await Promise.all(open.splice(0).map((db) => db.close()));
  });
  afterAll(() => cluster?.stop());
  return {
    sql: (text) => cluster.primary.query(text),
    url: () => cluster.primary.url(),
    holdfast: (options) => {
      const connector = postgres({ ...options, url: cluster.primary.url() });
      const db = createHoldfast({ endpoints: [{ id: "a", connector }], alerts: false });
      open.push(db);
      return db;
    },
  };
}
