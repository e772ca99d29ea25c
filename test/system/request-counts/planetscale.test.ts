/** The HTTP requests of `holdfast/planetscale` beside those of PlanetScale's driver, and what is found without checks. */

import { Client } from "@planetscale/database";
import { describe, expect, test } from "vitest";
import { connect, planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { READER } from "../../adapters/connectors/planetscale/double.ts";
import { planetscaleGround } from "../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { requestCounter } from "./counter.ts";

const missing = whyNoMysql();
const WHO = "select if(@@server_id = 2, 'replica', 'primary') as server";
const ON_PRIMARY = { rows: [{ server: "primary" }] };
const WRITE = "insert into note values (1)";
const FROM_REPLICAS = { readPreference: "secondaryPreferred" } as const;

describe.skipIf(missing)(`requests to PlanetScale ${missing ?? ""}`, () => {
  const ground = planetscaleGround(["create table note (n int)"]);
  const counter = requestCounter();
  const main = (name = "main") => ({ url: ground.double.url(), fetch: counter.fetchAs(name) });
  const reader = () => ({ url: ground.double.url(READER), fetch: counter.fetchAs("copy") });
  const declared = (primary: object, replica: object) =>
    counter.keep(createHoldfast({
      endpoints: [
        { id: "main", role: "primary", connector: planetscale(primary) },
        { id: "copy", role: "replica", connector: planetscale(replica) },
      ],
    }));

  describe.each<[string, () => Holdfast]>([
    ["one URL", () => connect(main())],
    ["one URL twice", () => connect([main(), main("copy")])],
    ["a replica target", () => declared(main(), { ...main("copy"), target: "replica" })],
    ["declared roles", () => declared(main(), reader())],
  ])("a fresh client with %s", (_, create) => {
    const open = () => counter.keep(create());

    test.each([WHO, WRITE])("sends as many requests as the driver: %s", async (text) => {
      const bare = new Client(main());
      expect([
        await counter.during(() => bare.execute(text)),
        await counter.during(() => open().query(text)),
        await counter.during(() => bare.transaction((tx) => tx.execute(text))),
        await counter.during(() => open().transaction((tx) => tx.query(text))),
        await counter.during(() => open().batch([text])),
      ]).toEqual([1, 1, 3, 3, 3].map((count) => ({ main: count })));
    });

    test("makes one check in two minutes of reads", async () => {
      const db = open();
      expect(
        await counter.during(async () => {
          for (let i = 0; i < 12; i++) await db.query(WHO).then(() => counter.pass(10_000));
        }),
      ).toEqual({ main: 13 });
    });
  });

  test("with a replica's password, only a first read on the primary asks for the role", async () => {
    const open = () => counter.keep(connect([main(), reader()]));
    expect(await counter.during(() => open().query(WHO, [], FROM_REPLICAS))).toEqual({ copy: 1 });
    expect(await counter.during(() => open().query(WRITE))).toEqual({ main: 1 });
    const db = open();
    expect(await counter.during(() => Promise.all([db.query(WHO), db.query(WHO)]))).toEqual({
      main: 3,
    });
  });

  test("a repeated URL stands for the replicas, at the cost of `use @replica`", async () => {
    const db = counter.keep(connect([main(), main("copy")], FROM_REPLICAS));
    expect(
      await counter.during(async () => {
        expect(await db.query(WHO)).toMatchObject({
          rows: [{ server: "replica" }],
          servedBy: "db2",
        });
      }),
    ).toEqual({ copy: 2 });
  });

  test("a first read that takes half a second causes no check", async () => {
    const { url, fetch } = reader();
    const slow: typeof fetch = (...request) => counter.pass(500).then(() => fetch(...request));
    const db = counter.keep(connect([main(), { url, fetch: slow }], FROM_REPLICAS));
    expect(await counter.during(() => db.query(WHO))).toEqual({ copy: 1 });
  });

  test("a list in the wrong order finds its primary", async () => {
    const open = () => counter.keep(connect([reader(), main()]));
    expect(await open().query(WHO)).toMatchObject(ON_PRIMARY);
    expect(await open().query(WHO, [], { readPreference: "primaryPreferred" })).toMatchObject(
      ON_PRIMARY,
    );
    expect(await open().transaction((tx) => tx.query(WHO))).toMatchObject(ON_PRIMARY);
    expect(await open().query(WRITE)).toMatchObject({ servedBy: "db2" });
  });

  test("roles that are declared wrongly are corrected while calls go on", async () => {
    const db = declared(reader(), main());
    for (let i = 0; i < 2; i++) await db.query(WHO).then(() => counter.pass(600));
    expect(await db.query(WHO)).toMatchObject(ON_PRIMARY);
  });

  test("a replica's URL that leads to a primary gets no writes, although it is checked first", async () => {
    const db = declared(main(), main("copy"));
    await db.query(WHO, [], { readPreference: { mode: "secondaryPreferred", maxLagMs: 5_000 } });
    expect(await db.query(WRITE)).toMatchObject({ servedBy: "main" });
  });

  test("a replica that has failed is checked until it is back, and no longer", async () => {
    let isDown = true;
    const { url, fetch } = reader();
    const failing: typeof fetch = (...request) =>
      isDown ? Promise.resolve(new Response("", { status: 503 })) : fetch(...request);
    const db = counter.keep(connect([main(), { url, fetch: failing }], FROM_REPLICAS));
    const [read] = await Promise.all([db.query(WHO), counter.pass(5_000)]);
    expect(read.servedBy).toBe("db1");
    isDown = false;
    await counter.pass(30_000);
    expect(await counter.during(() => db.query(WHO))).toEqual({ copy: 1 });
  });

  test("probe.intervalMs turns periodic checks on", async () => {
    const db = counter.keep(connect(main(), { probe: { intervalMs: 5_000 } }));
    expect((await counter.during(() => db.query(WHO)))["main"]).toBeGreaterThan(5);
  });
});
