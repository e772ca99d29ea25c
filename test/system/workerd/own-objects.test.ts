/** A client in an application's own Durable Objects. */

// Needs its own process: miniflare reads the trusted certificates when it is loaded.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import { startEncrypted } from "../../package/guide/encrypted.ts";
import {
  type Cluster,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { CERTIFICATE, KEY } from "./certificate.ts";
import type { Order } from "./own-objects-worker.ts";
import type { Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/**
 * A socket's read gets one turn of the event loop to report the end of its session (`worker-socket.ts`). On a busy machine
 * it takes longer for about one write in a hundred, which is then reported as ambiguous.
 */
const BEST_EFFORT = { retry: 2 };

const EVERY_KIND = [1, 1, 1, 20_000];

describe.skipIf(missing)(`in a Durable Object ${missing ?? ""}`, () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-trust-"));
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    writeFileSync(join(folder, "trusted.pem"), CERTIFICATE);
    process.env["NODE_EXTRA_CA_CERTS"] = join(folder, "trusted.pem");
    cluster = await startEncrypted(1, { certificate: CERTIFICATE, key: KEY });
    await cluster.primary.query("create table seats (n int)");
    await cluster.primary.query("create table endings (pid int)");
  });
  beforeEach(async () => {
    const { startWorkerd } = await import("./workerd.ts");
    place = await startWorkerd({
      entry: new URL("own-objects-worker.ts", import.meta.url),
      objects: ["Room"],
      bindings: { URL: cluster.primary.url() },
    });
  });
  afterEach(() => place?.dispose());
  afterAll(async () => {
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function run(name: string, order: Partial<Order> = {}): Promise<unknown> {
    const body = JSON.stringify({ urls: [cluster.primary.url()], ...order });
    const result: unknown = await (await place.fetch(`/${name}`, { method: "POST", body })).json();
    expect(place.takeLogs()).toEqual([]);
    return result;
  }

  const withReplica = (): Partial<Order> => ({
    urls: cluster.nodes.map((node) => node.url()),
    options: { readPreference: "secondaryPreferred" },
  });

  describe.each<Partial<Order>>([
    { section: "blockConcurrencyWhile", tls: "disable" },
    { section: "storage.transaction", tls: "verify-full" },
  ])("$section, with tls: $tls", (order) => {
    test("every kind of call completes", async () => {
      expect(await run("everyKind", order)).toEqual([EVERY_KIND, EVERY_KIND, EVERY_KIND]);
    });

    test("one connection serves inside and outside, and closes", async () => {
      expect(await run("oneConnection", order)).toBe(1);
    });

    test("a transaction that began before goes on", async () => {
      expect(await run("openTransaction", order)).toEqual([1, 1]);
    });

    test.each([1, 10])("%i calls in flight wait for the section's calls", async (count) => {
      expect(await run("inFlight", { ...order, count }))
        .toEqual({ written: [1, 1], finished: 0, others: count });
    });

    test.each([1, 5])("a write completes while %i calls wait for a login", async (count) => {
      expect(await run("loggingIn", { ...order, count })).toEqual([1, count]);
    });

    test("an idle connection that the server has closed fails no write", BEST_EFFORT, async () => {
      await cluster.primary.query("truncate seats");
      expect(await run("terminated", order)).toEqual([1, 1, 1, 1]);
      expect(await cluster.primary.query("select from seats")).toHaveLength(4);
    });

    test.each<[string, (proxy: TcpProxy) => Promise<unknown>]>([
      ["terminated", () => cluster.primary.query("select pg_terminate_backend(n) from seats")],
      ["closed", (proxy) => proxy.behave({ kind: "acceptThenClose" }, "existing")],
      ["reset", (proxy) => proxy.resetOpen()],
    ])("a write completes if the section begins just as a connection is %s", async (_, end) => {
      const seats = () => cluster.primary.query("select from seats");
      await cluster.primary.query("truncate seats");
      await using proxy = await startProxy(cluster.primary.port);
      const written = run("justEnded", { ...order, urls: [proxy.via(cluster.primary.url())] });
      await until(async () => (await seats()).length === 1, { what: "an idle connection" });
      await end(proxy);
      expect(await written).toBe(1);
      expect(await seats()).toHaveLength(2);
    });

    test.each<[string, (proxy: TcpProxy) => Promise<unknown>]>([
      ["terminated", () => cluster.primary.query("select pg_terminate_backend(pid) from endings")],
      ["closed", (proxy) => proxy.behave({ kind: "acceptThenClose" }, "existing")],
      ["reset", (proxy) => proxy.resetOpen()],
    ])(
      "connections that are %s in a short pause fail no call, even without retries",
      BEST_EFFORT,
      async (_, end) => {
        await cluster.primary.query("truncate seats, endings");
        await using proxy = await startProxy(cluster.primary.port);
        const options = { execution: { retry: { type: "fixed", maxAttempts: 1, intervalMs: 0 } } };
        const progress = { isOver: false };
        const ran = run("endedInPause", {
          ...order,
          options,
          urls: [proxy.via(cluster.primary.url())],
        }).finally(() => progress.isOver = true);
        const isAsked = async () =>
          progress.isOver || (await cluster.primary.query("select from endings")).length > 0;
        const ending = async (): Promise<void> => {
          for (let call = 0; call < 5; call++) {
            await until(isAsked, { what: "idle connections" });
            if (progress.isOver) return;
            await end(proxy);
            await cluster.primary.query("delete from endings");
          }
        };
        const [outcome] = await Promise.all([ran, ending()]);
        expect(outcome).toEqual({ written: [1, 1, 1, 1, 1], failed: 0 });
        expect(await cluster.primary.query("select from seats")).toHaveLength(5);
      },
    );

    test("listen() completes if the section begins just as notifications arrive", async () => {
      expect(await run("justNotified", order)).toEqual(Array(9).fill(true));
    });

    test("a timeout ends a call", async () => {
      expect(await run("timeout", order)).toEqual(["DEADLINE", 1]);
    });

    test("listen() goes on receiving", async () => {
      expect(await run("listen", order)).toBe("received");
    });

    test.each([
      ["uses the listening connection if that is idle", "listenWhenIdle", 1],
      ["opens a second connection if the first is logging in", "listenDuringLogin", 2],
      ["opens a second connection if the first awaits an answer", "listenDuringStatement", 2],
    ])("listen() %s", async (_, name, connections) => {
      expect(await run(name, order)).toEqual({ heard: ["first", "second", "third"], connections });
    });

    test("holdfast/pg writes", async () => {
      expect(await run("pg", order)).toEqual([1, 1, 1]);
    });
  });

  describe.each(["blockConcurrencyWhile", "storage.transaction"] as const)(
    "%s, over Neon's HTTP and WebSocket",
    (section) => {
      test.each<[string, string, unknown]>([
        ["every kind of call completes", "everyKind", [EVERY_KIND, EVERY_KIND, EVERY_KIND]],
        ["a transaction completes while others wait", "transactionsInFlight", [1, 5]],
        ["statements in flight wait", "inFlight", { written: [1, 1], finished: 0, others: 5 }],
        ["a timeout ends a call", "timeout", ["DEADLINE", 1]],
        ["a listen() from the section receives afterwards", "listenInside", "received"],
        // workerd holds back the messages of a WebSocket from before the section.
        ["a session from before gets no answer until its timeout", "earlierSession", "DEADLINE"],
      ])("%s", async (_, name, expected) => {
        await using double = await startDouble(cluster.primary.port);
        const overNeon = double.options();
        expect(await run(name, { section, overNeon, count: 5 })).toEqual(expected);
      });
    },
  );

  test("a critical section completes with a replica", async () => {
    expect(await run("everyKind", withReplica())).toEqual([EVERY_KIND, EVERY_KIND, EVERY_KIND]);
  });

  test.each([
    ["searches for the primary", "loggingIn", [1, 1]],
    ["confirms the primary", "confirming", [1, 1]],
    ["reads its own write", "ownWrites", ["number", "number"]],
  ])("a critical section completes while another call %s", async (_, name, expected) => {
    expect(await run(name, withReplica())).toEqual(expected);
  });

  test("a socket's stream is copied only in a long pause", async () => {
    expect(await run("shortPauses")).toEqual({ isWatched: true, early: [] });
  });

  test("the constructor's connection serves later calls", async () => {
    expect(await run("migrated")).toBe("number");
  });

  test("pinned connections leave three to other calls, and no more afterwards", async () => {
    expect(await run("nested", { count: 9 })).toBeLessThanOrEqual(3);
  });

  test("transactions open no more than pool.max", async () => {
    const order = { count: 20, options: { pool: { max: 4 } } };
    expect(await run("transactions", order)).toBeLessThanOrEqual(4);
  });

  test("a long wait outside a critical section opens no fourth connection", async () => {
    expect(await run("slowReads")).toBeLessThanOrEqual(3);
  });

  test.each(["close", "endPool"])("%s leaves no timer", async (name) => {
    expect(await run(name)).toEqual([]);
    expect(await run(name, withReplica())).toEqual([]);
  });

  test("a critical section completes with TLS options that change nothing", async () => {
    expect(await run("oneConnection", { tls: { rejectUnauthorized: true } })).toBe(1);
  });

  test("a critical section completes after a connect has failed", async () => {
    await cluster.primary.stop();
    expect(await run("shared")).toContain("UnavailableError");
    await cluster.primary.start();
    expect(await run("shared")).toBe(1);
  });

  test("80 objects of one isolate each find their connection again", async () => {
    expect(await run("manyObjects", { count: 80 })).toBe(80);
  });
});
