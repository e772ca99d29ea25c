/** The HTTP requests of the README's Worker over `holdfast/neon`, for a visitor who has a cookie. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import { blocksIn, isWorker } from "../../package/docs/blocks.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { bundle } from "../workerd/bundle.ts";
import { startWorkerd } from "../workerd/workerd.ts";

const READ = `(await db.query("select count(*) from visits")).rows`;
const READS = `await Promise.all(Array.from(
  { length: Number(new URL(request.url).pathname.slice(1)) },
  async () => Number(${READ}[0].count),
))`;
const WITH_STORE = (blocksIn("README.md").find(isWorker)?.text ?? "")
  .replace("holdfast/postgres", "holdfast/neon")
  .replace(READ, READS);
/** With one URL, the cookie has to be asked for. */
const WITH_COOKIE = WITH_STORE.replace("{ fetch }", '{ fetch }, { bookmark: "cookie" }');
const WITHOUT_STORE = WITH_STORE.replace(/.*(?:store: |class HoldfastCoordinator).*\n/g, "");

describe.skipIf(whyNoCluster())("reads with a cookie take one request each", () => {
  let cluster: Cluster;
  let visits = 0;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table visits ()");
  });
  afterAll(() => cluster?.stop());

  test.each([
    ["a replica and a store", WITH_STORE, true],
    ["a replica", WITHOUT_STORE, true],
    ["one URL and a store", WITH_COOKIE, false],
  ])("with %s", async (_, contents, hasReplica) => {
    await using main = await startDouble(cluster.primary.port);
    await using copy = await startDouble(cluster.replicas[0]?.port ?? 0);
    const stdin = { contents, resolveDir: ROOT, loader: "ts" } as const;
    const text = await bundle(new URL(import.meta.url), {}, {
      entryPoints: [],
      stdin,
      minify: true,
    });
    await using place = await startWorkerd({
      // Here a binding has the name of its class.
      entry: { text: text.replace("as HoldfastCoordinator", "as HOLDFAST") },
      isolates: 3,
      objects: contents === WITHOUT_STORE ? [] : ["HOLDFAST"],
      bindings: { DATABASE_URL: main.options(), REPLICA_URL: hasReplica ? copy.options() : "" },
    });

    /** The requests to the primary and to the replica, after another isolate has written. */
    async function requestsOf(isolate: number, reads: number): Promise<number[]> {
      const posted = await place.fetch("/0", { method: "POST" });
      await posted.json();
      const [cookie = ""] = posted.headers.get("set-cookie")?.split(";") ?? [];
      expect(cookie).toContain("=hf1.");
      // Flushes the WAL up to the bookmark.
      await cluster.primary.query("insert into visits default values");
      visits += 2;
      await cluster.waitCaughtUp();
      for (const { bodies } of [main, copy]) bodies.length = 0;
      const response = await place.fetch(`/${reads}`, { isolate, headers: { cookie } });
      expect(await response.json()).toEqual(Array.from({ length: reads }, () => visits));
      // The Durable Object's health checks pass the same stand-ins.
      return [main, copy].map(({ bodies }) =>
        bodies.filter((body) => /as arrived|from visits/.test(body)).length
      );
    }

    const only = (count: number): number[] => hasReplica ? [0, count] : [count, 0];
    expect({
      fresh: await requestsOf(1, 1),
      warm: await requestsOf(1, 1),
      freshFive: await requestsOf(2, 5),
      warmFive: await requestsOf(2, 5),
    }).toEqual({ fresh: only(1), warm: only(1), freshFive: only(5), warmFive: only(5) });
    expect(place.takeLogs()).toEqual([]);
  }, 60_000);
});
