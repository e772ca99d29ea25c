/** The statistics name each server's host and port, and nothing else of its URL. No test here connects. */

import { expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { holdfastApp } from "../../../adapters/apps/http/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { type Connector, createHoldfast } from "../../../mod.ts";

function clientOf(real: Connector) {
  const connector = Object.assign(scripted(), { serverAddress: real.serverAddress });
  return createHoldfast({ endpoints: [{ id: "a", connector }] });
}

test.each([
  ["db.example:5432", postgres("postgres://s3cret:s3cret@db.example/s3cret?options=s3cret")],
  ["[::1]:6432", postgres("postgres://app:s3cret@[::1]:6432/shop")],
  ["ep-a.neon.example:5432", neon("postgres://app:s3cret@ep-a.neon.example/shop")],
  ["psdb.example:443", planetscale("mysql://s3cret:s3cret@psdb.example/shop")],
  [undefined, postgres("postgres://app:s3cret@s3cret.hyperdrive.local:5432/shop")],
  [undefined, postgresJs("postgres://app:a@s3cret/b@db.example/shop")],
])("the address is %s", async (address, connector) => {
  await using db = clientOf(connector);
  expect(db.stats().endpoints[0]?.address).toBe(address);
  expect(JSON.stringify(db.stats())).not.toContain("s3cret");
});

test("no route shows an address without a token", async () => {
  await using db = clientOf(postgres("postgres://app@hidden.example/shop"));
  const app = holdfastApp(db, { health: "everybody" });
  for (const route of ["/", "/health", "/ready", "/stats", "/endpoints", "/events", "/metrics"]) {
    expect(await (await app.request(route)).text()).not.toContain("hidden.example");
  }
});
