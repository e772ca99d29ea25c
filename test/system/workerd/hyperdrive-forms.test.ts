/** However Hyperdrive is given, a read sees the write before it, although the cache is on. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../adapters/connectors/postgres/hyperdrive/double.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`ways to pass a Hyperdrive binding in workerd ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let main: Double;
  let uncached: Double;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table note (id serial)");
    main = await startDouble(cluster.primary.port);
    uncached = await startDouble(cluster.primary.port);
    uncached.cache.enabled = false;
    place = await startWorkerd({
      entry: new URL("hyperdrive-forms-worker.ts", import.meta.url),
      hyperdrives: {
        MAIN: main.connectionString,
        UNCACHED: uncached.connectionString,
        SIGNS: main.connectionString.replace("unused", encodeURIComponent("a#b/c?d@e%f")),
      },
    });
  });
  afterAll(async () => {
    await place?.dispose();
    await main?.close();
    await uncached?.close();
    await cluster?.stop();
  });

  test.each([
    "binding",
    "uncached",
    "fresh",
    "connector",
    "signs",
    "url",
    "urlWithSigns",
    "urlWithFresh",
    "urlWithOptions",
    "object",
    "fields",
    "postgresJs",
    "postgresJsUrl",
  ])("%s works in the request that created the client, and in the next", async (form) => {
    expect(await (await place.fetch(`/${form}`)).json()).toEqual({ added: 1 });
    expect(await (await place.fetch(`/${form}`)).json()).toEqual({ added: 1 });
  });

  test("an isolation stays with its binding when the list is reordered", async () => {
    expect(await (await place.fetch("/reordered")).json()).toEqual(["closed", "isolated"]);
  });

  test("the only log message is one warning about the cache", () => {
    expect(place.takeLogs()).toEqual([expect.stringContaining("cached: false")]);
  });
});
