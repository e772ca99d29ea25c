/** The double is honest: the real driver works against it. */

import { neon as driver, neonConfig, Pool } from "@neondatabase/serverless";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import {
  type Cluster,
  ORDINARY,
  startCluster,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(
  `@neondatabase/serverless against the Neon stand-in ${missing ?? ""}`,
  () => {
    let cluster: Cluster;
    let double: Double;
    let sql: ReturnType<typeof driver<false, false>>;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
      double = await startDouble(cluster.primary.port);
      neonConfig.fetchEndpoint = () => double.options().sqlUrl;
      neonConfig.wsProxy = `127.0.0.1:${double.port}/v2`;
      neonConfig.useSecureWebSocket = false;
      neonConfig.pipelineConnect = false;
      sql = driver(double.options().url);
    });
    afterAll(async () => {
      await double?.close();
      await cluster?.stop();
    });

    test("a query over HTTP returns its rows", async () => {
      const rows = await sql`select ${1}::int as i, ${"x"} as s, ${[1, 2]}::int[] as a, null as n`;
      expect(rows).toEqual([{ i: 1, s: "x", a: [1, 2], n: null }]);
    });

    test.each([
      ["coalesce($1, array[1])", [], []],
      ["$1::jsonb[]", ["1", '{"a":2}'], [1, { a: 2 }]],
    ])("the driver and the connector send the same array for %s", async (place, given, value) => {
      await using db = createHoldfast({
        endpoints: [{ id: "a", connector: neon(double.options()) }],
      });
      const text = `select ${place} as value`;
      expect(await sql.query(text, [given])).toEqual([{ value }]);
      expect((await db.query(text, [given])).rows).toEqual([{ value }]);
    });

    test("a batch over HTTP runs at its isolation level", async () => {
      const read =
        "select current_setting('transaction_isolation') as iso, current_setting('transaction_read_only') as ro";
      const [, rows] = await sql.transaction([sql`select 1`, sql.query(read)], {
        isolationLevel: "RepeatableRead",
        readOnly: true,
      });
      expect(rows).toEqual([{ iso: "repeatable read", ro: "on" }]);
    });

    test("an error over HTTP has the server's fields", async () => {
      await expect(sql`select 1 / 0`).rejects.toMatchObject({
        name: "NeonDbError",
        code: "22012",
        severity: "ERROR",
      });
    });

    test("a wrong password over HTTP is refused by the proxy, without a code", async () => {
      const wrong = driver(double.options(ORDINARY, "wrong").url);
      await expect(wrong`select 1`).rejects.toMatchObject({
        code: "",
        message: `password authentication failed for user '${ORDINARY}'`,
      });
    });

    test("a transaction runs over a WebSocket", async () => {
      const pool = new Pool({ connectionString: double.options().url });
      // Without a listener its late ErrorEvent would end the process.
      pool.on("error", () => {});
      const client = await pool.connect();
      client.on("error", () => {});
      await client.query("begin");
      const { rows } = await client.query("select $1::int as i", [7]);
      await client.query("commit");
      client.release();
      await pool.end();
      expect(rows).toEqual([{ i: 7 }]);
    });
  },
);
