/** The warning for a `date` that is read, and saved as another day. */

import { date, pgTable } from "drizzle-orm/pg-core";
import { Kysely } from "kysely";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { connect, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import { drizzle } from "../../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startDouble } from "../../../connectors/neon/double.ts";
import { VERSIONS } from "../../../connectors/postgres-js/versions.ts";
import { startFar } from "../../../connectors/remote/far.ts";

type Options = Omit<PostgresOptions, "url">;

const DAY = "1990-05-20";
const DAY_BEFORE = "1990-05-19";
const READ = "select born from people";
const SAVE = "update people set born = $1";

describe.skipIf(whyNoCluster())("a date that is read and saved, in New York", () => {
  let cluster: Cluster;
  const warn = vi.spyOn(console, "warn");
  beforeAll(async () => {
    vi.stubEnv("TZ", "America/New_York");
    warn.mockImplementation(() => {});
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`alter role all set timezone = 'America/New_York';
      create table people (born date); grant all on people to public`);
  });
  beforeEach(async () => {
    warn.mockClear();
    await cluster.primary.query(`truncate people; insert into people values ('${DAY}')`);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await cluster?.stop();
  });

  const open = (options: Options = {}) => connect({ url: cluster.primary.url(), ...options });
  const read = async (db: Holdfast, text = READ) => (await db.query(text)).rows[0]?.["born"];
  async function outcome(): Promise<unknown> {
    await using db = open();
    const day = await read(db, "select born::text from people");
    return { day, warnings: warn.mock.calls.flat() };
  }

  describe("keeps its day, without a warning,", () => {
    const KEPT = { day: DAY, warnings: [] };

    test.each<[string, Options]>([
      ["in a session in UTC", { connection: { timezone: "UTC" } }],
      ["in a session east of Greenwich", { connection: { timezone: "Asia/Tokyo" } }],
      ['with timestamp: "utc"', { timestamp: "utc" }],
      ['with timestamp: "local"', { timestamp: "local" }],
      ["with a parser of the application", {
        types: {
          day: {
            to: 1082,
            from: [1082],
            parse: (day) => new Date(`${day}T00:00`),
            serialize: String,
          },
        },
      }],
    ])("%s", async (_, options) => {
      await using db = open(options);
      await db.query(SAVE, [await read(db)]);
      expect(await outcome()).toEqual(KEPT);
    });

    test("in an array", async () => {
      await using db = open();
      const days = await read(db, "select array[born] as born from people");
      await db.query("update people set born = ($1::date[])[1]", [days]);
      expect(await outcome()).toEqual(KEPT);
    });

    test("beside a Date with a time of day", async () => {
      await using db = open();
      await read(db);
      await db.query("select $1::timestamptz", [new Date("2026-03-01T02:00:00Z")]);
      expect(await outcome()).toEqual(KEPT);
    });

    test("over Neon", async () => {
      const double = await startDouble(cluster.primary.port);
      await using _ = { [Symbol.asyncDispose]: () => double.close() };
      await using db = connect(neon(double.options()));
      await db.query(SAVE, [await read(db)]);
      expect(await outcome()).toEqual(KEPT);
    });

    test("over holdfast/remote", async () => {
      const far = await startFar(cluster);
      await using _ = { [Symbol.asyncDispose]: () => far.close() };
      await using db = connect(remote(far.options()));
      await db.query(SAVE, [await read(db)]);
      expect(await outcome()).toEqual(KEPT);
    });

    test("with holdfast/pg", async () => {
      const pool = new Pool({ connectionString: cluster.primary.url() });
      await using _ = { [Symbol.asyncDispose]: () => pool.end() };
      await pool.query(SAVE, [(await pool.query(READ)).rows[0].born]);
      expect(await outcome()).toEqual(KEPT);
    });

    test("with Kysely", async () => {
      await using db = open();
      const kysely = new Kysely<{ people: { born: Date } }>({ dialect: new HoldfastDialect(db) });
      const person = await kysely.selectFrom("people").selectAll().executeTakeFirstOrThrow();
      await kysely.updateTable("people").set(person).execute();
      expect(await outcome()).toEqual(KEPT);
    });

    test("with Drizzle", async () => {
      await using db = open();
      const people = pgTable("people", { born: date({ mode: "date" }) });
      const [person] = await drizzle(db).select().from(people);
      await drizzle(db).update(people).set({ born: person?.born });
      expect(await outcome()).toEqual(KEPT);
    });
  });

  describe("loses a day, with one warning,", () => {
    // A process warns once, so each test loads the modules again.
    beforeEach(() => void vi.resetModules());
    async function openAnew(options: Options = {}): Promise<Holdfast> {
      const loaded = await import("../../../../../adapters/connectors/postgres/mod.ts");
      return loaded.connect({ url: cluster.primary.url(), ...options });
    }
    const lost = (day = DAY_BEFORE) => ({
      day,
      warnings: [expect.stringMatching(/date column.*timestamp: "utc"/)],
    });

    test("each time", async () => {
      await using db = await openAnew();
      for (let i = 0; i < 2; i++) await db.query(SAVE, [await read(db)]);
      expect(await outcome()).toEqual(lost("1990-05-18"));
    });

    test("before 1970", async () => {
      await using db = await openAnew();
      await db.query(SAVE, [await read(db, "select date '1950-05-20' as born")]);
      expect(await outcome()).toEqual(lost("1950-05-19"));
    });

    test("after it was read from an array", async () => {
      await using db = await openAnew();
      await db.query(SAVE, await read(db, "select array[born] as born from people") as Date[]);
      expect(await outcome()).toEqual(lost());
    });

    test("if the column is read only afterwards", async () => {
      await using db = await openAnew();
      await db.query("select 1");
      await db.query(SAVE, [new Date(DAY)]);
      await db.query("select $1::timestamptz", [new Date("2026-03-01T02:00:00Z")]);
      expect(warn).not.toHaveBeenCalled();
      await read(db);
      expect(await outcome()).toEqual(lost());
    });

    test("although the application parses timestamps itself", async () => {
      const types = { at: { to: 1114, from: [1114], parse: String, serialize: String } };
      await using db = await openAnew({ types });
      await db.query(SAVE, [await read(db)]);
      expect(await outcome()).toEqual(lost());
    });

    test("in a COPY", async () => {
      await using db = await openAnew();
      const { copyFrom } = await import("../../../../../adapters/integrations/copy/mod.ts");
      await db.query("truncate people");
      await copyFrom(db, { table: "people", columns: ["born"] }, [[new Date(DAY)]]);
      expect(await outcome()).toEqual(lost());
    });

    test.each(VERSIONS.map(({ version }) => version))("over postgres.js %s", async (version) => {
      const loaded = await import("../../../../../adapters/connectors/postgres/mod.ts");
      const versions = await import("../../../connectors/postgres-js/versions.ts");
      const { postgresJs } = versions.VERSIONS.find((one) => one.version === version)!;
      await using db = loaded.connect(postgresJs(cluster.primary.url()));
      await db.query(SAVE, [await read(db)]);
      expect(await outcome()).toEqual(lost());
    });
  });
});
