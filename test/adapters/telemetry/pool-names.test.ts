/** The pools of several clients in OpenTelemetry's own SDK. */

import { describe, expect, onTestFinished, test } from "vitest";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { meterPools } from "../../../adapters/telemetry/opentelemetry/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../mod.ts";
import { type Recording, startRecording } from "./recording.ts";

const SHOP = "db.example:5432/shop";

/** A scripted server at the address of a real connector. */
function at(database: string): Connector {
  const { serverAddress } = postgres(`postgres://app:s3cret@db.example/${database}`);
  return Object.assign(scripted(), { serverAddress });
}

function clientOf(connector: Connector, max: number): Holdfast {
  const db = createHoldfast({ endpoints: [{ id: "db", connector }], pool: { max } });
  onTestFinished(() => db.close());
  return db;
}

async function byName(recording: Recording, metric = "max"): Promise<Record<string, unknown>> {
  const points = await recording.points(`db.client.connection.${metric}`);
  return Object.fromEntries(
    points.filter(({ attributes }) => attributes["db.client.connection.state"] !== "idle")
      .map(({ attributes, value }) => [attributes["db.client.connection.pool.name"], value]),
  );
}

describe("meterPools() with several clients", () => {
  test.each([
    ["two databases", at("shop"), at("reports"), SHOP, "db.example:5432/reports"],
    ["one database", at("shop"), at("shop"), SHOP, `${SHOP}#2`],
    ["no address", scripted(), scripted(), "db", "db#2"],
  ])("shows a full pool beside an empty one: %s", async (_, one, other, first, second) => {
    const recording = startRecording(), full = clientOf(one, 1);
    for (const db of [full, clientOf(other, 7)]) meterPools(db, recording);
    const reserved = await full.reserve(), waiting = full.query("select 1");
    await expect.poll(() => byName(recording, "pending_requests"))
      .toEqual({ [first]: 1, [second]: 0 });
    expect(await byName(recording, "count")).toEqual({ [first]: 1, [second]: 0 });
    expect(await byName(recording)).toEqual({ [first]: 1, [second]: 7 });
    await reserved.release();
    await waiting;
  });

  test("reports a client that is metered twice once, until both calls are stopped", async () => {
    const recording = startRecording(), db = clientOf(at("shop"), 3);
    const stopFirst = meterPools(db, recording), stopSecond = meterPools(db, recording);
    expect(await byName(recording)).toEqual({ [SHOP]: 3 });
    stopFirst();
    stopFirst();
    expect(await byName(recording), "after one stop").toEqual({ [SHOP]: 3 });
    stopSecond();
    meterPools(clientOf(at("shop"), 5), recording);
    expect(await byName(recording), "after both, the name is free").toEqual({ [SHOP]: 5 });
  });

  test("a closed client's pool is empty, its name is free, and the other pool keeps its name", async () => {
    const recording = startRecording(), first = clientOf(at("shop"), 3);
    for (const db of [first, clientOf(at("shop"), 7)]) meterPools(db, recording);
    expect(await byName(recording)).toEqual({ [SHOP]: 3, [`${SHOP}#2`]: 7 });
    await first.close();
    expect(await byName(recording), "closed").toEqual({ [SHOP]: 0, [`${SHOP}#2`]: 7 });
    meterPools(clientOf(at("shop"), 5), recording);
    expect(await byName(recording), "replaced").toEqual({ [SHOP]: 5, [`${SHOP}#2`]: 7 });
  });

  test("a client that replaces a closed one between two collections continues its series", async () => {
    const recording = startRecording();
    for (const max of [3, 4, 5]) {
      await using db = clientOf(at("shop"), max);
      meterPools(db, recording);
      expect(await byName(recording)).toEqual({ [SHOP]: max });
    }
  });

  test("an added endpoint gets a name, and a removed one's pool is empty", async () => {
    const recording = startRecording(), db = clientOf(at("shop"), 3);
    meterPools(db, recording);
    db.addEndpoint({ id: "second", connector: at("shop") });
    expect(await byName(recording)).toEqual({ [SHOP]: 3, [`${SHOP}#2`]: 3 });
    await db.removeEndpoint("second");
    expect(await byName(recording)).toEqual({ [SHOP]: 3, [`${SHOP}#2`]: 0 });
  });

  test("each provider has names of its own", async () => {
    for (const recording of [startRecording(), startRecording()]) {
      meterPools(clientOf(at("shop"), 3), recording);
      expect(await byName(recording)).toEqual({ [SHOP]: 3 });
    }
  });
});

test.each([
  [SHOP, postgres("postgres://s3cret:s3cret@db.example/shop?options=s3cret")],
  ["a.example:5432,b.example:5432/shop", postgres("postgres://u:s3cret@a.example,b.example/shop")],
  ["psdb.example:443", planetscale("mysql://s3cret:s3cret@psdb.example/shop")],
  ["db", postgresJs("postgres://app:123/s3cret@db.example/shop")],
])("a pool's name has no secret: %s", async (name, connector) => {
  const recording = startRecording();
  meterPools(clientOf(connector, 3), recording);
  expect(Object.keys(await byName(recording))).toEqual([name]);
});
