/** Drizzle's own migrators over the drop-ins, with files that have transaction control, empty parts or a byte order mark. */

import * as driver from "@neondatabase/serverless";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import * as serverless from "../../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { neon, neonConfig } from "../../../../adapters/integrations/compat/neon/mod.ts";
import { Client } from "../../../../adapters/integrations/compat/planetscale/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import {
  folderOf,
  PRICES,
  TO_CENTS,
  UNTIDY,
  WITH_COMMIT,
  WITH_COMMIT_IN_SCRIPT,
} from "../drizzle/migrations.ts";

type Files = readonly (readonly string[])[];
const RELEASES = [["0.45", "drizzle-orm"], ["1.0", "drizzle-orm-1"]] as const;

/** The parts of a driver's folder in Drizzle that are used. Their types differ between the releases. */
interface DrizzleDriver {
  readonly drizzle: (config: { client: unknown }) => unknown;
  readonly migrate: (database: unknown, config: { migrationsFolder: string }) => Promise<unknown>;
}

async function apply(version: string, entry: string, client: unknown, files: Files): Promise<void> {
  const { drizzle } = await import(entry) as DrizzleDriver;
  const { migrate } = await import(`${entry}/migrator`) as DrizzleDriver;
  using folder = folderOf(files, version);
  await migrate(drizzle({ client }), folder);
}

const missing = whyNoCluster() ?? whyNoPooler();

describe.skipIf(missing)(`on PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster, pooler: Pooler, double: Double;
  const CLEAR =
    "drop schema if exists drizzle cascade; drop table if exists prices; drop type if exists mood";
  const STORED =
    "select price, (select count(*)::int from drizzle.__drizzle_migrations) as recorded from prices";
  const stored = async () =>
    Object.values((await cluster.primary.query(STORED))[0] ?? {}).map(Number);

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
    pooler = await startPooler(cluster, { mode: "transaction" });
    double = await startDouble(cluster.primary.port);
    const { fetchEndpoint } = neonConfig;
    const { wsProxy, useSecureWebSocket, pipelineConnect } = driver.neonConfig;
    neonConfig.fetchEndpoint = double.options().sqlUrl;
    Object.assign(driver.neonConfig, {
      wsProxy: () => `127.0.0.1:${double.port}/v2`,
      useSecureWebSocket: false,
      pipelineConnect: false,
    });
    return () => {
      neonConfig.fetchEndpoint = fetchEndpoint;
      Object.assign(driver.neonConfig, { wsProxy, useSecureWebSocket, pipelineConnect });
    };
  });
  afterAll(async () => {
    for (const one of [double, pooler, cluster]) await one?.[Symbol.asyncDispose]();
  });
  beforeEach(async () => void await cluster.primary.query(CLEAR));

  function ending<P extends { end(): Promise<void> }>(pool: P): P {
    onTestFinished(() => pool.end());
    return pool;
  }
  function tagOfClient(): unknown {
    const db = connect(cluster.primary.url());
    onTestFinished(() => db.close());
    return neon(db);
  }

  describe.each(RELEASES)("Drizzle %s", (version, name) => {
    describe.each([
      [
        "holdfast/pg",
        "node-postgres",
        () => ending(new Pool({ connectionString: cluster.primary.url() })),
      ],
      [
        "holdfast/pg behind a pooler",
        "node-postgres",
        () => ending(new Pool({ connectionString: pooler.url() })),
      ],
      [
        "Neon's Pool",
        "neon-serverless",
        () => ending(new serverless.Pool({ connectionString: double.options().url })),
      ],
      ["Neon's tag", "neon-http", () => neon(double.options().url)],
      ["Neon's tag on a client", "neon-http", tagOfClient],
    ])("over %s", (_, folder, open) => {
      const entry = `${name}/${folder}`;

      test.each(
        Object.entries({ ...WITH_COMMIT, ...folder !== "neon-http" && WITH_COMMIT_IN_SCRIPT }),
      )(
        "runs a file with %s",
        async (_, file) => {
          await apply(version, entry, open(), [PRICES, file, ["select 1"]]);
          expect(await stored()).toEqual([500, 3]);
        },
      );

      test.each([[[]], [["commit"]]])(
        "runs empty parts, byte order marks and \\restrict %j",
        async (last) => {
          const dumped = ["\\restrict k3y\n\nselect 1;", "\\unrestrict k3y\n"];
          await apply(version, entry, open(), [...UNTIDY, dumped, last]);
          expect(await stored()).toEqual([500, 7]);
        },
      );

      test("names a command of psql", async () => {
        await expect(apply(version, entry, open(), [["commit", "select 1;\n\\connect shop"]]))
          .rejects
          .toSatisfy((error: Error) =>
            `${error.message} ${(error.cause as Error)?.message}`.includes(
              "\\connect in line 3 is a command of psql",
            )
          );
      });

      test("repeats nothing after a conflict that follows a COMMIT", async () => {
        const conflict = "do $$ begin raise sqlstate '40001'; end $$";
        const error = await apply(version, entry, open(), [PRICES, [TO_CENTS, "commit", conflict]])
          .then(() => expect.unreachable(), findHoldfastError);
        expect(await cluster.primary.query("select price::text from prices")).toEqual([{
          price: "500",
        }]);
        if (folder === "neon-http" && version === "1.0") expect(error?.executed).toBe("unknown");
      });
    });
  });

  test("Neon's tag keeps a later transaction of a list whole, and its modes", async () => {
    const sql = neon(double.options().url);
    const send = (...texts: string[]) => sql.transaction(texts.map((text) => sql.query(text)));
    const error = await send(...PRICES, "commit", "begin", TO_CENTS, "select 1/0")
      .then(() => expect.unreachable(), findHoldfastError);
    expect(error).toMatchObject({ sqlState: "22012", executed: "unknown" });
    expect(await sql`select price from prices`).toEqual([{ price: 5 }]);
    expect(await send("end", "start transaction read only", "show transaction_read_only"))
      .toEqual([[], [], [{ transaction_read_only: "on" }]]);
    expect((await send("set lock_timeout = 7", "commit", "show lock_timeout")).at(-1))
      .toEqual([{ lock_timeout: "7ms" }]);
    await expect(send("set search_path = a", "commit", "begin", "select 1")).rejects.toThrow(
      "Nothing was sent",
    );
  });

  test("Neon's tag refuses a program's lone BEGIN, also after a migration", async () => {
    const sql = neon(double.options().url);
    await apply("0.45", "drizzle-orm/neon-http", sql, [PRICES]);
    await expect(sql.query("begin")).rejects.toThrow("cannot begin or end a transaction");
    await apply("0.45", "drizzle-orm/neon-http", sql, [PRICES]);
    await expect(sql`begin`).rejects.toThrow("cannot begin or end a transaction");
  });
});

describe.skipIf(whyNoMysql())(`on MySQL ${whyNoMysql() ?? ""}`, () => {
  const ground = planetscaleGround();

  describe.each(RELEASES)("Drizzle %s over PlanetScale's Client", (version, name) => {
    test.each<[string, Files]>([
      ["a COMMIT", [PRICES, [TO_CENTS, "COMMIT;", "create index by_price on prices (price)"]]],
      ["BEGIN and COMMIT", [PRICES, ["BEGIN;", TO_CENTS, "COMMIT;", "START TRANSACTION;"]]],
      ["empty parts and byte order marks", UNTIDY],
    ])("runs files with %s", async (_, files) => {
      const { primary } = ground.pair;
      await primary.query("drop table if exists prices, __drizzle_migrations");
      await apply(
        version,
        `${name}/planetscale-serverless`,
        new Client({ url: ground.double.url() }),
        files,
      );
      const [row] = await primary.query(
        "select price, (select count(*) from __drizzle_migrations) as n from prices",
      );
      expect(Object.values(row ?? {}).map(Number)).toEqual([500, files.length]);
    });
  });
});
