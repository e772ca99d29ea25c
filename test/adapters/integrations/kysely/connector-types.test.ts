/** Kysely reads values with the connector's `types`, as its own dialect does with those of a pool. */

import { Kysely, PostgresDialect, sql } from "kysely";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect, neon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";

const OF_PG = {
  getTypeParser: (type: number) =>
    type === 20 ? BigInt : type === 1082 ? String : pg.types.getTypeParser(type, "text"),
};
const OF_POSTGRES_JS = {
  bigint: { to: 20, from: [20], parse: BigInt, serialize: String },
  date: { to: 1082, from: [1082], parse: String, serialize: String },
};

const selectOn = (kysely: Kysely<unknown>) =>
  kysely.selectNoFrom([
    sql`9007199254740993`.as("big"),
    sql`null::int8`.as("none"),
    sql`'2026-07-01'::date`.as("day"),
    sql`'2026-07-01 10:00Z'::timestamptz`.as("moment"),
    sql`'{1.5}'::numeric[]`.as("rates"),
  ]);

describe.skipIf(whyNoCluster())("Kysely with a connector's types", () => {
  let cluster: Cluster;
  let double: Double;
  let expected: unknown[];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    double = await startDouble(cluster.primary.port);
    const pool = new pg.Pool({ connectionString: cluster.primary.url(), types: OF_PG });
    expected = await selectOn(new Kysely({ dialect: new PostgresDialect({ pool }) })).execute();
    await pool.end();
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  test.each(Object.entries({
    neon: () => neon({ ...double.options(), types: OF_PG }),
    postgres: () => postgres(cluster.primary.url(), { types: OF_POSTGRES_JS }),
    postgresJs: () => postgresJs(cluster.primary.url(), { types: OF_POSTGRES_JS }),
  }))(
    "%s: they apply to statements, transactions and streams, unless the dialect has its own",
    async (_, connector) => {
      await using db = connect(connector());
      const kysely = new Kysely<unknown>({ dialect: new HoldfastDialect(db) });
      expect(expected).toMatchObject([{ big: 9_007_199_254_740_993n, day: "2026-07-01" }]);
      expect(await selectOn(kysely).execute()).toEqual(expected);
      expect(await kysely.transaction().execute((tx) => selectOn(tx).execute())).toEqual(expected);
      const streamed: unknown[] = [];
      for await (const row of selectOn(kysely).stream()) streamed.push(row);
      expect(streamed).toEqual(expected);
      const dialect = new HoldfastDialect(db, { types: pg.types });
      expect(await selectOn(new Kysely({ dialect })).execute()).toMatchObject([{
        big: "9007199254740993",
      }]);
    },
  );
});
