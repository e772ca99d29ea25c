/** ORMs and a `holdfast/pg` pool at the module scope of a Worker, over a replica that replays nothing. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import {
  type Cluster,
  ORDINARY,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";
import { WORDING } from "../../support/wording.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const ORMS = ["drizzle", "node-postgres", "prisma"];
/** What ten requests do. */
const DEEDS = "write,transaction,cut,write,abort,transaction,write,cut early,transaction,read"
  .split(",");
const ANSWERS: Record<string, unknown> = {
  write: 1,
  transaction: 1,
  read: 0,
  cut: "cut",
  "cut early": "cut",
  abort: "AbortError",
};

describe.skipIf(missing)(`ORMs at module scope in workerd ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, settings: { max_connections: "600" } });
    await cluster.primary.query("create table notes (id text primary key)");
    await cluster.waitCaughtUp();
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    await cluster.primary.query("insert into notes values ('only on the primary')");
    const [PRIMARY = "", REPLICA = ""] = cluster.nodes.map((node) => node.url());
    const entry = new URL("orms-worker.ts", import.meta.url);
    place = await startWorkerd({ entry, objects: ["Room"], bindings: { PRIMARY, REPLICA } });
  });
  // Nothing of one request is touched by another: workerd would say so.
  afterEach(() => {
    const logs = place.takeLogs();
    if (logs.length > 0) throw new Error(`workerd said: ${logs.join("; ")}`);
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  async function ask(path: string, query: Record<string, string>): Promise<unknown> {
    const response = await place.fetch(`${path}?${new URLSearchParams(query).toString()}`);
    return response.ok ? await response.json() : await response.text();
  }

  async function noneLeft(): Promise<void> {
    const text = "select state, query from pg_stat_activity where usename = $1";
    let left: unknown[] = [];
    await until(async () => {
      left = (await Promise.all(cluster.nodes.map((node) => node.query(text, [ORDINARY])))).flat();
      return left.length === 0;
    }, { what: "the end of all connections", everyMs: 50, detail: () => JSON.stringify(left) });
  }

  describe.each(["/wrapped", "/bare"])("%s", (path) => {
    test("200 concurrent requests read their own writes and leak no connection, despite aborts", async () => {
      const orders = Array.from({ length: 200 }, (_, n) => ({
        orm: ORMS[n % ORMS.length] ?? "",
        deed: DEEDS[n % DEEDS.length] ?? "",
        id: `${path} ${n}`,
      }));
      const answers = await Promise.all(orders.map((order) => ask(path, order)));
      expect(answers).toEqual(orders.map(({ deed }) => ANSWERS[deed]));
      await noneLeft();
      const written = await cluster.primary.query("select from notes where id like $1", [
        `${path}%`,
      ]);
      expect(written).toHaveLength(answers.filter((answer) => answer === 1).length);
    });

    test("a client that a request never releases neither blocks the pool nor leaks its state", async () => {
      expect(await ask(path, { deed: "keep" })).toEqual([1, 1]);
      expect(await ask(path, { deed: "after keep" })).toEqual({
        counts: [0, 0],
        name: expect.not.stringContaining("kept"),
        ofKept: expect.stringContaining("This client belongs to another request"),
        connects: expect.toSatisfy((count: number) => count >= 2),
      });
    });

    test("a configuration works at module scope, and for a pool or a client in each request", async () => {
      const all = await Promise.all(
        Array.from({ length: 5 }, () => ask(path, { deed: "configured" })),
      );
      all.push(await ask(path, { deed: "configured" }));
      expect(all).toEqual(all.map(() => [1, 1, 1]));
      await noneLeft();
    });

    test("end() in a request ends its clients, and not the pool", async () => {
      const all = await Promise.all(Array.from({ length: 5 }, () => ask(path, { deed: "end" })));
      expect(all).toEqual(all.map(() => [1, 0, 2]));
      expect(await ask(path, { deed: "one" })).toBe(1);
    });

    test("each client of a request can have a connection", async () => {
      expect(await ask(path, { deed: "five clients" })).toBe(5);
    });
  });

  test.each(ORMS)(
    "with the wrapper, a request that wrote nothing reads from the replica: %s",
    async (orm) => {
      const write = { orm, deed: "write", id: `other of ${orm}` };
      const read = { orm, deed: "read", id: "only on the primary" };
      expect(await Promise.all([ask("/wrapped", write), ask("/wrapped", read)])).toEqual([1, 0]);
      expect(await ask("/wrapped", read)).toBe(0);
    },
  );

  test("a checkout opens no connection, so that the first statement can go with the login", async () => {
    expect(await ask("/bare", { deed: "checkout" })).toMatchObject({ created: 0, connecting: 0 });
  });

  test("a pool created from a request's session is unusable after end()", async () => {
    expect(await ask("/bare", { deed: "end own pool" })).toMatch(/after calling end/);
  });

  test("a query or a checkout at global scope fails with an explanation", async () => {
    expect(await ask("/bare", { deed: "global scope" })).toEqual([
      expect.stringContaining(WORDING.useHandler),
      expect.stringContaining("keep only the Pool at module scope"),
      0,
    ]);
  });

  // Last, because the object keeps its connections.
  test("end() in one call of a Durable Object leaves no other call waiting", async () => {
    expect(await ask("/bare", { deed: "object" })).toEqual(Array.from({ length: 10 }, (_, n) => n));
  });
});
