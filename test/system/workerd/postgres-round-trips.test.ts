/** What a fresh connection costs in a Worker, counted in round trips on the line. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openGate } from "../../adapters/connectors/postgres/gate.ts";
import { report, WELCOME } from "../../adapters/connectors/postgres/messages.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import type { Deed, Told } from "./orders.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";
import { countRoundTrips } from "./round-trips.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/**
 * The startup message, and SCRAM's two. The question which process answers goes with the last. A pooler welcomes clients before it has a server: found out here, nothing has
 * been sent and a write may go elsewhere; found out by the write itself, its fate is unknown.
 */
const LOGIN = 3;

describe.skipIf(missing)(`round trips of postgres() in workerd ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    const entry = new URL("postgres-worker.ts", import.meta.url);
    place = await startWorkerd({ entry, objects: ["Keeper"] });
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  async function turnsOf(deed: (url: string) => Deed & { readonly url: string }): Promise<number> {
    await using trips = await countRoundTrips(cluster.primary.port);
    const body = JSON.stringify(deed(trips.via(cluster.primary.url())));
    const told = await (await place.fetch("/request", { method: "POST", body })).json() as Told;
    expect(told.error).toBeUndefined();
    expect(trips.connections).toBe(1);
    return trips.count;
  }

  test("connect() takes only the round trips of the login", async () => {
    expect(await turnsOf((url) => ({ do: "connect", url }))).toBe(LOGIN);
  });

  test("a statement without parameters takes one round trip", async () => {
    const text = "select 1 as one";
    expect(await turnsOf((url) => ({ do: "run", url, text }))).toBe(LOGIN + 1);
  });

  test("a statement with parameters takes one round trip, even on its first run", async () => {
    const text = "select $1::int as i";
    const once = await turnsOf((url) => ({ do: "repeat", url, text, times: 1 }));
    const often = await turnsOf((url) => ({ do: "repeat", url, text, times: 5 }));
    expect({ once, often }).toEqual({ once: LOGIN + 1, often: LOGIN + 5 });
  });

  test("a pooler that accepts a login without a server fails the connect before a write is sent", async () => {
    const asked: string[] = [];
    await using gate = await openGate((client) => {
      client.once("data", () => {
        client.write(WELCOME);
        client.once("data", (bytes) => {
          asked.push(bytes.toString("latin1"));
          client.end(report("E", { S: "FATAL", V: "FATAL", C: "08P01", M: "no server" }));
        });
      });
    });
    const url = gate.url.replace("@", ":secret@");
    const body = JSON.stringify({ do: "run", url, text: "insert into note values (1)" });
    const told = await (await place.fetch("/request", { method: "POST", body })).json() as Told;
    expect(told.error).toMatchObject({ phase: "connecting", code: "08P01", connection: "broken" });
    expect(asked).toEqual([expect.stringMatching(/^P[^]{5}select pg_backend_pid\(\)/)]);
    expect(asked[0]).not.toContain("insert");
  });
});
