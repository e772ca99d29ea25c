import { ALL } from "../../../src/entries/all-capabilities.ts";
import { describe, expect, test } from "vitest";
import { chooseCandidate } from "../../../src/failover/candidates.ts";
import { probe } from "../../../src/health/probes/probe.ts";
import { createClientState } from "../../../src/client/endpoints.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { server } from "../../support/stage/mod.ts";
import type { ClientState, EndpointState } from "../../../src/client/client-state.ts";

/** A lost primary and two replicas, that were measured long ago; nobody looks by the clock. */
async function lost() {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const [a, b, c] = [server(clock, "primary"), server(clock, "replica"), server(clock, "replica")];
  const { settings, endpoints } = resolveOptions({
    endpoints: [
      { id: "a", role: "primary", connector: a },
      { id: "b", role: "replica", connector: b },
      { id: "c", role: "replica", connector: c },
    ],
    probe: { intervalMs: 0 },
  }, ALL);
  const client = createClientState(runtime, settings, endpoints, Object.values(ALL));
  b.position = 100n;
  c.position = 200n;
  for (const endpoint of client.endpoints.values()) {
    await clock.runUntil(probe(client.scope, endpoint, "full"));
  }
  a.die();
  const choose = () => chooseCandidate(client, siteOf(client, "a"), () => true);
  return { client, clock, a, b, c, choose };
}

function siteOf(client: ClientState, id: string): EndpointState {
  const endpoint = client.endpoints.get(id);
  if (endpoint === undefined) throw new Error(`There is no endpoint ${id}`);
  return endpoint;
}

describe("choosing the promotion candidate", () => {
  test("measures a replica's position even while other health checks keep starting", async () => {
    const s = await lost();
    const b = siteOf(s.client, "b");
    s.b.position = 300n;
    s.b.latencyMs = 20;
    // Who waited for it before us begins the next one.
    let left = 3;
    const again = (): unknown => left-- > 0 && probe(s.client.scope, b).then(again);
    again();
    expect(await s.clock.runUntil(s.choose())).toEqual({ to: b });
  });

  test("chooses no candidate if the old primary passes the second health check", async () => {
    const s = await lost();
    const choice = s.choose();
    await s.clock.advance(500);
    s.a.revive();
    expect(await s.clock.runUntil(choice)).toBeUndefined();
  });

  test("chooses the first replica if none reports a position, and no replica if only some do", async () => {
    const s = await lost();
    s.b.position = undefined;
    s.c.position = undefined;
    expect(await s.clock.runUntil(s.choose())).toEqual({ to: siteOf(s.client, "b") });
    s.b.position = 100n;
    expect(await s.clock.runUntil(s.choose())).toMatchObject({
      because: expect.stringContaining("did not report its replication position"),
      to: siteOf(s.client, "c"),
    });
  });
});
