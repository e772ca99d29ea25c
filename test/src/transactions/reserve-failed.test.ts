/** On a real server, because a scripted endpoint has no failed transactions. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const PID = "select pg_backend_pid() as pid";

describe.skipIf(whyNoCluster())("a reserved connection in a failed transaction", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster.stop());

  describe.each([["postgres", postgres], ["postgres-js", postgresJs]])("%s", (_, connector) => {
    test.each([
      ["without session state", ["begin"]],
      ["in a savepoint", ["begin", "savepoint s"]],
      ["with session state", ["set app.tenant = 't1'", "begin"]],
    ])("is rolled back before the pool reuses it: %s", async (_, texts) => {
      await using db = connect(connector(cluster.primary.url()), { pool: { max: 1 } });
      const connection = await db.reserve();
      for (const text of texts) await connection.query(text);
      const { rows } = await connection.query(PID);
      await expect(connection.query("select 1 / 0")).rejects.toMatchObject({ sqlState: "22012" });
      await connection.release();
      expect(await db.query(PID)).toMatchObject({ rows, attempts: 1 });
    });
  });
});
