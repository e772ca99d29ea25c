/** A host that drops packets never fills the six pending connects of a request or a Durable Object. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startDouble } from "../../../adapters/connectors/neon/double.ts";
import {
  type Cluster,
  startCluster,
  startLosableHost,
  whyNoCluster,
  whyNoHost,
} from "../../../support/cluster/mod.ts";
import { bundle } from "../bundle.ts";
import { startWorkerd } from "../workerd.ts";

const WORKER = new URL("lost-host-worker.ts", import.meta.url);
const missing = whyNoCluster() ?? whyNoHost();

describe.skipIf(missing)(`beside a lost host ${missing ?? ""}`, () => {
  const otherService = createServer((_, response) => response.end());
  let cluster: Cluster;
  let texts: Record<"postgres" | "postgres-4", string>;
  beforeAll(async () => {
    await once(otherService.listen(0, "127.0.0.1"), "listening");
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256", password: "pw" });
    await cluster.primary.migrate("create table visits ()");
    texts = {
      "postgres": await bundle(WORKER),
      "postgres-4": await bundle(WORKER, { postgres: "postgres-4" }),
    };
  });
  afterAll(async () => {
    otherService.close();
    await cluster?.stop();
  });

  test.each([
    ["postgres", 2, "a request", "a write"],
    ["postgres", 2, "a request", "ten writes at once"],
    ["postgres", 1, "a request", "ten writes at once"],
    ["postgres", 2, "a request", "a client for each write"],
    ["postgres", 2, "an object", "a session for each write"],
    ["postgres", 2, "an object's own client", "ten writes at once"],
    ["postgres.js 3", 2, "a request", "ten writes at once"],
    ["postgres.js 4", 2, "a request", "ten writes at once"],
    ["neon", 1, "a request", "ten writes at once"],
    ["neon", 2, "a request", "ten writes at once"],
    ["neon", 2, "an object", "ten transactions at once"],
    ["neon", 2, "an object's own client", "ten writes at once"],
  ])(
    "%s, %i servers, in %s: %s leave room for a fetch and a read",
    async (name, servers, where, calls) => {
      const [primary, replica] = cluster.nodes;
      await using main = await startDouble(primary!.port);
      await using double = await startDouble(replica!.port);
      using host = await startLosableHost(name === "neon" ? main.port : primary!.port);
      const lostNeon = JSON.parse(
        JSON.stringify(main.options()).replaceAll(`:${main.port}`, `:${host.port}`),
      );
      const [PRIMARY, REPLICA] = name === "neon"
        ? [lostNeon, double.options()]
        : [host.via(primary!.url()), replica!.url()];
      await using workerd = await startWorkerd({
        entry: { text: texts[name === "postgres.js 4" ? "postgres-4" : "postgres"] },
        objects: ["Keeper"],
        bindings: {
          PRIMARY,
          REPLICA: servers > 1 && REPLICA,
          CONNECTOR: name.replace(/\.js \d/, "Js"),
          LOST_PORT: host.port,
          OTHER_SERVICE: `http://127.0.0.1:${(otherService.address() as AddressInfo).port}`,
        },
      });
      expect(await (await workerd.fetch(`/?in=${where}`)).json()).toBe("a");
      await host.lose();
      const response = await workerd.fetch(`/?${new URLSearchParams({ in: where, calls })}`);
      expect(await response.json()).toEqual({
        mostPending: expect.toSatisfy((count: number) => count <= 5, "at most 5"),
        statuses: Array(8).fill(200),
        read: servers > 1 && "b",
      });
    },
  );
});
