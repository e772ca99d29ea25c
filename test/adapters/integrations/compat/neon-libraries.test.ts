/** Drizzle, Kysely and Prisma's adapter over `holdfast/compat/neon`, beside the same over Neon's driver. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as model from "@neondatabase/serverless";
import { sql as sql1 } from "drizzle-orm-1";
import { drizzle as drizzle1 } from "drizzle-orm-1/neon-http";
import { drizzle } from "drizzle-orm/neon-http";
import { date, pgTable, timestamp } from "drizzle-orm/pg-core";
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import type * as Compat from "../../../../adapters/integrations/compat/neon/mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import {
  drizzle1Program,
  drizzleProgram,
  kyselyProgram,
  prismaProgram,
  type Program,
  type Tag,
} from "./neon-libraries.ts";
import { shown } from "./statements.ts";

/** Those that a test may set, directly or through Drizzle. */
const DRIVER_PARSERS = [20, 1082, 1114, 1115, 1182, 1184, 1185, 1186, 1187, 1231]
  .map((type) => [type, model.types.getTypeParser(type)] as const);

const DAY = "select '2026-03-01'::date as day";
const AS_TEXT = [{ day: "2026-03-01" }], AS_DATE = [{ day: expect.any(Date) }];

describe.skipIf(whyNoCluster())(`libraries on holdfast/compat/neon ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, double: Double, url: string, compat: typeof Compat;

  beforeAll(async () => {
    vi.stubEnv("TZ", "Asia/Tokyo");
    cluster = await startCluster({ replicas: 0, settings: { timezone: "America/New_York" } });
    double = await startDouble(cluster.primary.port);
    ({ url } = double.options());
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
    vi.unstubAllEnvs();
  });
  // Drizzle 0.x changes the parsers of a process.
  beforeEach(async () => {
    for (const [type, parse] of DRIVER_PARSERS) model.types.setTypeParser(type, parse);
    vi.resetModules();
    compat = await import("../../../../adapters/integrations/compat/neon/mod.ts");
    model.neonConfig.fetchEndpoint = compat.neonConfig.fetchEndpoint = double.options().sqlUrl;
  });

  async function runAnew(program: Program): Promise<string[]> {
    await model.neon(url).transaction((tx) => [
      tx`drop table if exists authors, books, kysely_migration, kysely_migration_lock`,
      tx`drop schema if exists drizzle cascade`,
    ]);
    const folder = mkdtempSync(join(tmpdir(), "holdfast-migrations-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    return (await program.run(folder)).map(shown);
  }

  describe.each<[string, (tag: Tag, isOurs: boolean) => Program]>([
    ["Drizzle 0.45", drizzleProgram],
    ["Drizzle 1", drizzle1Program],
    ["kysely-neon", kyselyProgram],
    ["PrismaNeonHttp", (tag, isOurs) => prismaProgram(url, isOurs ? tag : undefined)],
  ])("%s", (_, programOf) => {
    const both = () =>
      [programOf(compat.neon(url), true), programOf(model.neon(url), false)] as const;

    test("gives the same answers and errors", async () => {
      const [ours, theirs] = both(), answers = await runAnew(ours);
      expect(answers).toEqual(await runAnew(theirs));
      expect(answers.join()).toContain("code: '23505'");
      expect(double.sockets).toBe(0);
    });

    test("stores each write once in a restart, in which those of the driver fail", async () => {
      const [ours, theirs] = both();
      await runAnew(ours);
      await cluster.primary.stop();
      const failed = await Promise.allSettled([20, 21, 22].map((id) => theirs.write(id)));
      const before = double.requests;
      const writes = Promise.all([10, 11, 12].map((id) => ours.write(id)));
      await until(() => double.requests > before + 3, { what: "a write has failed" });
      await cluster.primary.start();
      await writes;
      expect(failed.map(({ status }) => status)).toEqual(Array(3).fill("rejected"));
      expect(await model.neon(url)`select array_agg(id order by id) ids from authors`)
        .toEqual([{ ids: [1, 10, 11, 12] }]);
    });
  });

  test("$withAuth() sends its token, and other calls send none", async () => {
    const tokens: unknown[] = [];
    compat.neonConfig.fetchFunction = (_: string, { headers }: RequestInit) => {
      tokens.push(new Headers(headers).get("Authorization"));
      return Response.json({ fields: [], rows: [], command: "SELECT", rowCount: 0 });
    };
    const db = drizzle(compat.neon(url)), db1 = drizzle1({ client: compat.neon(url) });
    await db1.$withAuth(() => "a").execute(DAY);
    await db1.execute(DAY);
    await db.execute(DAY);
    await db.$withAuth("b").execute(DAY);
    expect(tokens).toEqual(["Bearer a", null, null, "Bearer b"]);
  });

  test("Drizzle 0.45 sets the parsers of all tags when it takes one, and a later parser wins", async () => {
    const other = compat.neon(url);
    expect(await other.query(DAY)).toEqual(AS_DATE);
    const db = drizzle({ client: compat.neon(url) });
    expect(await other.query(DAY)).toEqual(AS_TEXT);
    compat.types.setTypeParser(1082, (text) => text.length);
    expect((await db.execute(DAY)).rows).toEqual([{ day: 10 }]);
  });

  test.each<[string, (tag: Tag) => Tag]>([
    ["the tag", (tag) => tag],
    ["a proxy", (tag) => new Proxy(tag, { get: (own, name) => Reflect.get(own, name) })],
    ["a wrapper", (tag) => {
      const wrapped = (name: "query" | "transaction") => (...given: unknown[]): unknown =>
        Reflect.apply(Reflect.get(tag, name), tag, given);
      return Object.assign(model.neon(url), {
        query: wrapped("query"),
        transaction: wrapped("transaction"),
      });
    }],
  ])("Drizzle 0.45 reads the stored dates through %s, also in a first batch", async (_, wrap) => {
    await model.neon(url)`create or replace view dates as
      select date '2026-03-01' as day, timestamp '2026-03-01 12:00' as at`;
    const db = drizzle({ client: wrap(compat.neon(url)) });
    const all = db.select().from(pgTable("dates", { day: date(), at: timestamp() }));
    expect(await db.batch([all]))
      .toEqual([[{ day: "2026-03-01", at: new Date("2026-03-01T12:00Z") }]]);
  });

  test.each([["before", "2026-03-01"], ["after", 10]])(
    "a parser that is set %s Drizzle 0.45 starts, and before any statement, has the driver's effect",
    async (when, day) => {
      for (const { neon, types } of [compat, model]) {
        const client = neon(url), set = () => types.setTypeParser(1082, (text) => text.length);
        if (when === "before") set();
        const db = drizzle({ client });
        if (when === "after") set();
        expect((await db.execute(DAY)).rows).toEqual([{ day }]);
      }
    },
  );

  test("the parsers of Neon's package apply, and without Drizzle 0.45 a date is a Date", async () => {
    const tag = compat.neon(url);
    await drizzle1({ client: tag }).execute(DAY);
    model.types.setTypeParser(20, BigInt);
    expect(await tag.query(`${DAY}, 1::int8 as big`))
      .toEqual([{ day: new Date(2026, 2, 1), big: 1n }]);
  });

  test("a date in another DateStyle is read, where the package's parsers give null", async () => {
    const [, rows] = await compat.neon(url).transaction((tx) => [
      tx`set local datestyle = 'German'`,
      tx.query(`${DAY}, array[null, date '2026-03-01'] as days`),
    ]);
    expect(rows).toEqual([{ day: new Date(2026, 2, 1), days: [null, new Date(2026, 2, 1)] }]);
  });

  test("the application's parsers apply under Drizzle 1, except to the types that it reads itself", async () => {
    const read = ({ neon, types }: typeof compat | typeof model) => {
      for (const type of [20, 1082]) types.setTypeParser(type, (text) => `<${text}>`);
      return drizzle1({ client: neon(url) })
        .select({ big: sql1`1::int8`, day: sql1`'2026-03-01'::date` }).from(sql1`now()`);
    };
    expect(await read(compat)).toEqual([{ big: "<1>", day: "2026-03-01" }]);
    expect(await read(model)).toEqual([{ big: "<1>", day: "2026-03-01" }]);
  });
});
