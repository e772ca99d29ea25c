import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../../../adapters/apps/http/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster())("a primary that refuses the login", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({
      replicas: 2,
      auth: "scram-sha-256",
      synchronous: true,
      grants: failoverGrants(),
    });
  });
  afterAll(() => cluster?.stop());
  const urlWith = (parts: Partial<URL>): string =>
    Object.assign(new URL(cluster.primary.url()), parts).href;

  test.each([{ password: "wrong-secret" }, { password: "" }, { pathname: "/none" }])(
    "is not ready with %o, also behind the HTTP API",
    async (parts) => {
      await using db = connect(urlWith(parts));
      const token = newToken();
      const tokens = [{ name: "app", hash: await hashToken(token), scopes: ["admin"] }] as const;
      const app = holdfastApp(db, { health: "everybody", tokens });
      expect((await app.request("/ready")).status).toBe(503);
      expect(db.stats().endpoints[0]).toMatchObject({ health: "down", score: 0 });
      expect(JSON.stringify(db.stats())).not.toContain("secret");

      const connector = remote({
        url: "http://localhost",
        token,
        fetch: async (url, init) => await app.request(url, init),
      });
      await using outer = createHoldfast({ endpoints: [{ id: "api", connector }] });
      await outer.discover();
      expect(outer.stats().endpoints[0]).toMatchObject({ health: "down", score: 0 });
      await expect(outer.execute("select 1")).rejects.toThrow(/password|does not exist/);
    },
  );

  test("is not replaced because TLS fails", async () => {
    const urls = [
      urlWith({ search: "?sslmode=require" }),
      ...cluster.replicas.map((one) => one.url()),
    ];
    await using db = connect(urls, { recovery: { failover: "automatic" } });
    const failovers: unknown[] = [];
    db.on("failover", (event) => failovers.push(event));
    await db.discover();
    await until(() => failovers.length > 0 || db.stats().alerts.firing.includes("noPrimary"), {
      what: "an alert",
      timeoutMs: 25_000,
    });
    expect(failovers).toEqual([]);
  });
});
