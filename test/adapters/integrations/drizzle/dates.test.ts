/** A `Date` that no column of Drizzle has converted is stored as one that a column has converted. */

import { eq, type SQL, sql } from "drizzle-orm";
import { customType, date, integer, pgTable, timestamp } from "drizzle-orm/pg-core";
import { npmVersion } from "drizzle-orm/version";
import pg from "pg";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { drizzle, type HoldfastPgDatabase } from "../../../../adapters/integrations/drizzle/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import { VERSIONS } from "../../connectors/postgres-js/versions.ts";
import { type Far, startFar } from "../../connectors/remote/far.ts";

const events = pgTable("events", {
  id: integer(),
  at: timestamp(),
  moment: timestamp({ withTimezone: true }),
  day: date({ mode: "date" }),
  ats: timestamp().array(),
  days: date({ mode: "date" }).array(),
});
const custom = pgTable("events", {
  at: customType<{ data: Date }>({ dataType: () => "timestamp" })(),
});

/** It is another day in Tokyo, and a time that the clocks of New York skip. */
const TIMES = [new Date("2026-01-15T22:30:00.123Z"), new Date("2026-03-08T02:30:00Z")];
const WHOLE_ROW = sql`select (at, moment, day, ats, days)::text as stored from events order by id`;

describe.skipIf(whyNoCluster())("Drizzle's dates, with a session in Los Angeles", () => {
  let cluster: Cluster, double: Double, far: Far;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, settings: { timezone: "America/Los_Angeles" } });
    await cluster.primary.query(`create table events (id int, at timestamp, moment timestamptz,
      day date, ats timestamp[], days date[]); grant all on events to public`);
    [double, far] = [await startDouble(cluster.primary.port), await startFar(cluster)];
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await far?.close();
    await double?.close();
    await cluster?.stop();
  });

  const open = (connector: Connector) =>
    createHoldfast({ endpoints: [{ id: "p", role: "primary", connector }], alerts: false });
  const url = () => cluster.primary.url();

  describe.each<[string, () => Connector]>([
    ["postgres", () => postgres(url())],
    [
      "postgres with types",
      () => postgres({ url: url(), types: { big: VERSIONS[0]!.driver.BigInt } }),
    ],
    ...VERSIONS.map(({ version, postgresJs }): [string, () => Connector] => [
      `postgres.js ${version}`,
      () => postgresJs(url()),
    ]),
    ["neon", () => neon(double.options())],
    ["neon with the types of pg", () => neon({ ...double.options(), types: pg.types })],
    ["remote", () => remote(far.options())],
  ])("over %s", (name, connector) => {
    let db: Holdfast, orm: HoldfastPgDatabase;
    beforeAll(() => {
      db = open(connector());
      orm = drizzle(db);
    });
    afterAll(() => db.close());

    describe.each([["Asia/Tokyo", TIMES[0]!], ["America/New_York", TIMES[1]!]])(
      "in a process in %s",
      (zone, time) => {
        beforeEach(async () => {
          vi.stubEnv("TZ", zone);
          await orm.delete(events);
          await orm.insert(events)
            .values({ id: 1, at: time, moment: time, day: time, ats: [time], days: [time] });
        });

        test("a Date finds the row that the columns have stored", async () => {
          const ids = (where: SQL) => orm.select({ id: events.id }).from(events).where(where);
          const byTime = sql`${events.at} = ${time}`;
          const found = {
            template: await ids(byTime),
            instant: await ids(sql`${events.moment} = ${time}`),
            day: await ids(sql`${events.day} = ${time}`),
            param: await ids(sql`${events.at} = ${sql.param(time)}`),
            array: await ids(sql`${events.at} = any(${sql.param([time])})`),
            list: await ids(sql`${events.at} in ${[time]}`),
            placeholder: await ids(eq(events.at, sql.placeholder("at"))).prepare("by_time")
              .execute({ at: time }),
            custom: await ids(eq(custom.at, time)),
            execute: [...await orm.execute(sql`select id from events where ${byTime}`)],
            batch: (await orm.batch([ids(byTime)]))[0],
            ...name !== "remote" && {
              transaction: await orm.transaction((tx) =>
                tx.select({ id: events.id }).from(events).where(byTime)
              ),
            },
          };
          expect(found)
            .toEqual(Object.fromEntries(Object.keys(found).map((way) => [way, [{ id: 1 }]])));
        });

        test("what execute() and an sql field return is saved unchanged", async () => {
          const names = ["at", "moment", "day", "ats", "days"];
          const fields = Object.fromEntries(names.map((one) => [one, sql.raw(one)]));
          const rows = [
            ...await orm.execute(sql`select * from events`),
            ...(await orm.batch([orm.execute(sql`select * from events`)]))[0],
            ...await orm.select(fields).from(events),
          ];
          expect(rows[0]?.["at"]).toEqual(npmVersion.startsWith("0.") ? expect.any(String) : time);
          for (const row of rows) {
            const values = sql.join(names.map((one) => sql.param(row[one])), sql`, `);
            await orm.execute(sql`insert into events values (2, ${values})`);
          }
          const [first, ...copies] = await orm.execute(WHOLE_ROW);
          expect(copies).toEqual([first, first, first]);
        });
      },
    );
  });

  test.skipIf(npmVersion.startsWith("0."))("a parser's own time zone applies", async () => {
    vi.stubEnv("TZ", "Asia/Tokyo");
    const parse = (text: string) => new Date(`${text}+02:00`);
    const types = { at: { to: 1114, from: [1114], parse, serialize: String } };
    await using db = open(postgres({ url: url(), types }));
    expect(await drizzle(db).execute(sql`select timestamp '2026-01-15 12:00' as at`))
      .toEqual([{ at: new Date("2026-01-15T10:00Z") }]);
  });
});
