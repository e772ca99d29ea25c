/** An old primary runs again at the first address and has stray writes. No new client writes there, in any way. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { copyFrom } from "../../../adapters/integrations/copy/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { webRuntime } from "../../../adapters/shared/runtimes/web.ts";
import type { Holdfast } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const INSERT = "insert into t values (1)";

const declared = (a: Connector, b: Connector) => ({
  endpoints: [
    { id: "a", role: "primary", connector: a },
    { id: "b", role: "replica", connector: b },
  ] as const,
});

const CLIENTS: Record<string, (a: string, b: string) => Holdfast> = {
  "a list": (a, b) => connect([a, b]),
  "one URL": (a, b) => connect(a.replace(new URL(a).host, (host) => `${host},${new URL(b).host}`)),
  // The server is known from the clients before, so a transaction begins with the login.
  "request-scoped I/O": (a, b) =>
    createHoldfastOn(
      { ...webRuntime, persistentIO: false, background: false, here: () => () => true },
      declared(postgres(a), postgres(b)),
    ),
};

const WRITES: Record<string, (db: Holdfast) => Promise<unknown>> = {
  statement: (db) => db.query(INSERT),
  function: (db) => db.query("select add_row()"),
  transaction: (db) => db.transaction((tx) => tx.query(INSERT)),
  batch: (db) => db.batch([{ text: INSERT }]),
  COPY: (db) => copyFrom(db, "copy t from stdin", "1\n"),
  async "transaction of holdfast/pg"(db) {
    const client = await new Pool(db).connect();
    for (const text of ["begin", INSERT, "commit"]) await client.query(text);
    client.release();
  },
};

describe.skipIf(whyNoCluster())("beside an old primary", () => {
  let cluster: Cluster;
  let old: ClusterNode;
  let next: ClusterNode;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    [old, next] = [cluster.primary, cluster.replicas[0] as ClusterNode];
    await old.query("create table t (id int)");
    await old.query(`create function add_row() returns void language sql as '${INSERT}'`);
    await cluster.waitCaughtUp();
    await old.stop("fast");
    await next.promote();
    await old.start();
    await old.query(
      "do $$ begin for i in 1..200 loop perform txid_current(); commit; end loop; end $$",
    );
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  const takeRows = () =>
    Promise.all([old, next].map((one) => one.query("delete from t returning id")));

  describe.each(Object.entries(CLIENTS))("with %s", (_, create) => {
    test.each(Object.entries(WRITES))("a %s goes to the new one", async (_, write) => {
      await using db = create(old.url(), next.url());
      await write(db);
      expect(await takeRows()).toEqual([[], [{ id: 1 }]]);
    });
  });

  test("a write by postgres.js goes to the new one", async () => {
    await using db = createHoldfastOn(
      webRuntime,
      declared(postgresJs(old.url()), postgresJs(next.url())),
    );
    await db.query(INSERT);
    expect(await takeRows()).toEqual([[], [{ id: 1 }]]);
  });
});
