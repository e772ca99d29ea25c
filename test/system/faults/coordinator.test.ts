/**
 * The Durable Object that coordinates carries a failover out itself, when an isolate tells it of trouble.
 */

import { expect, test } from "vitest";
import { durableObject, onCloudflare } from "../../../adapters/integrations/cloudflare/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import type { HoldfastEvent } from "../../../mod.ts";
import {
  FakeBase,
  FakeStorage,
  stateOf,
} from "../../adapters/integrations/cloudflare/fake-object.ts";
import { failoverGrants, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { down, reporter, up } from "../../adapters/contract/store-stage.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.skipIf(missing)(
  "the coordinator replaces a dead primary after one isolate's report, without another sync",
  { timeout: 60_000 },
  async () => {
    await using cluster = await startCluster({ synchronous: true, grants: failoverGrants() });
    const { nodes, primary } = cluster;
    const events: HoldfastEvent[] = [];
    const storage = new FakeStorage();
    const holdfast = onCloudflare<object>(() => ({
      endpoints: nodes.map((node) => ({ id: node.name, connector: postgres(node.url()) })),
      recovery: { failover: "automatic", synchronous: 1 },
      observer: (event) => events.push(event),
      alerts: false,
      store,
    }));
    const Coordinator = holdfast.coordinator(FakeBase);
    const object = new Coordinator(stateOf(storage), {});
    storage.ring = (scheduledTime) => object.alarm({ scheduledTime });
    const store = durableObject({ getByName: () => object });
    const isolate = reporter(store);
    const primaryNow = async (): Promise<string | undefined> => {
      const { endpoints } = await isolate.tell(...nodes.map(({ name }) => up(name)));
      const [first] = endpoints.filter(({ role }) => role?.role === "primary")
        .toSorted((one, other) => (other.role?.generation ?? 0) - (one.role?.generation ?? 0));
      return first?.id;
    };
    await until(async () => (await primaryNow()) === primary.name, { what: "the object's look" });
    await cluster.waitProtected();
    await primary.kill();
    const killedAt = performance.now();
    await isolate.tell(down(primary.name));
    await until(() => events.some((event) => event.type === "failover" && event.phase === "done"), {
      what: "a failover",
      timeoutMs: 30_000,
      detail: () => JSON.stringify(events.slice(-20)),
    });
    console.log(`coordinator: ${Math.round(performance.now() - killedAt)} ms to a new primary`);
    await until(async () => (await primaryNow()) !== primary.name, {
      what: "the new primary's name",
    });
    const promoted = await Promise.all(cluster.replicas.map((node) => node.isStandby()));
    expect(promoted.filter((isStandby) => !isStandby).length).toBe(1);
  },
);
