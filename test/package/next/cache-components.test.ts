/** With `cacheComponents`, `next build` accepts a query under `<Suspense>`, with every connector and entry point. */

import type { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect as connectMysql } from "../../../adapters/connectors/planetscale/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { planetscaleGround } from "../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { whyNoRedis } from "../../adapters/stores/redis/redis-server.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { NextApplication, whyNoNext } from "./application.ts";
import {
  awaitAlertsAndIsolate,
  CACHED_PAGE_FILES,
  prerenderCachedPage,
  startReceiver,
} from "./background-work.ts";
import { CACHE_COMPONENTS_FILES, SCENARIO_NAMES } from "./cache-components-files.ts";
import { startStandIns, TO_STAND_INS } from "./stand-ins.ts";

const missing = whyNoCluster() ?? whyNoNext() ?? whyNoMysql() ?? whyNoRedis();
if (missing) console.error(missing);

const SCHEMA = ["create table notes (body text)", "insert into notes values ('built')"];
const FUNCTION = "create function note() returns text language sql as 'table notes'";
const CHANGE = "update notes set body = 'changed'";
const PACKAGES = [
  "@neondatabase/serverless",
  "@opentelemetry/api",
  "@upstash/redis",
  "uncrypto",
  "drizzle-orm",
  "kysely",
  "postgres",
];
const PG_PACKAGES =
  ("pg pg-connection-string pg-int8 pg-pool pg-protocol pg-types pgpass postgres-array " +
    "postgres-bytea postgres-date postgres-interval split2 xtend").split(" ");

describe.skipIf(missing)(`Next.js with cacheComponents ${missing ?? ""}`, () => {
  const planetscale = planetscaleGround(SCHEMA);
  const resources = new AsyncDisposableStack();
  let app: NextApplication;
  let redis: Redis;
  let received: readonly string[];
  let url = "";
  beforeAll(async () => {
    const settings = { max_connections: "300" };
    const cluster = resources.use(
      await startCluster({ replicas: 1, auth: "scram-sha-256", password: "pw", settings }),
    );
    const [PRIMARY_URL = "", REPLICA_URL = ""] = cluster.nodes.map((node) => node.url());
    await cluster.primary.migrate([...SCHEMA, FUNCTION].join(";"));
    await using db = connect(PRIMARY_URL);
    await db.tokens.prepare();
    await cluster.waitCaughtUp();

    app = resources.use(new NextApplication());
    await app.install(["node_modules", "package.json"], [...PACKAGES, ...PG_PACKAGES]);
    app.write({ ...CACHE_COMPONENTS_FILES, ...CACHED_PAGE_FILES });
    app.setVariables({ PRIMARY_URL, REPLICA_URL });
    received = await startReceiver(resources, app);
    redis = await startStandIns(resources, app, cluster, planetscale.double.url());
    await app.build(TO_STAND_INS);

    await using mysql = connectMysql(planetscale.double.url());
    await mysql.query(CHANGE);
    await db.query(CHANGE);
    await cluster.waitCaughtUp();
    url = await app.start(TO_STAND_INS);
  }, 900_000);
  afterAll(() => resources.disposeAsync());

  test.each(SCENARIO_NAMES)("%s: only the cached function keeps the build's rows", async (name) => {
    const page = await (await fetch(url + name)).text();
    expect(page.match(/(?<=<p>)[^<]*/g)?.sort()).toEqual([
      "cached built",
      "fresh changed",
      "warm changed",
    ]);
  });

  test("generateStaticParams can call a cached function that queries", async () => {
    const page = await (await fetch(`${url}notes/built`)).text();
    expect(page).toContain("<p>built: built,built,built</p>");
  });

  test("the error of an open circuit does not become a part of the build", async () => {
    const page = await (await fetch(`${url}unreachable`)).text();
    expect(page.match(/(?<=<p>)[^<]*/g)).toEqual(Array(6).fill("failed in a request"));
  });

  test("syncs and alerts go on after a first query in a prerender", async () => {
    expect(await (await prerenderCachedPage(url)).text()).toContain("answer 42");
    expect(await awaitAlertsAndIsolate("cached-page", { url, redis, received })).toBe(0);
  });

  test("neither the build nor the server prints an error or a warning", () => {
    expect(app.output).not.toMatch(/Error|holdfast: /);
  });
});
