import { AsyncLocalStorage } from "node:async_hooks";
import { Redis as UpstashRedis } from "@upstash/redis";
import { type Cluster, Redis as Ioredis } from "ioredis";
import { createClient, type createCluster } from "redis";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import {
  type EvalScript,
  redisStore,
  viaBun,
  viaIoredis,
  viaNodeRedis,
  viaUpstash,
} from "../../../../adapters/stores/redis/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { reporter, storeErrorOf, terms, up } from "../../contract/store-stage.ts";
import { type RedisServer, startRedis, whyNoRedis } from "./redis-server.ts";
import { startUpstash, type UpstashServer } from "./upstash-server.ts";
import { problemsOf } from "../../../support/problems.ts";
import { WORDING } from "../../../support/wording.ts";

const missing = whyNoRedis();
if (missing) console.error(missing);

const LEASE = { name: "prober", holder: "a", ttlMs: 60_000 };
const SECRET = "a-password-nobody-should-see";

describe.skipIf(missing !== undefined)("redisStore() in Redis", () => {
  let server: RedisServer;
  let redis: Ioredis;
  let upstash: UpstashServer;

  beforeAll(async () => {
    server = await startRedis();
    redis = new Ioredis(server.url);
    upstash = await startUpstash(([command = "", ...args]) => redis.call(command, ...args));
  });
  afterAll(async () => {
    await upstash?.stop();
    redis?.disconnect();
    await server?.stop();
  });

  test("an uncontended sync is one Redis command", async () => {
    const client = new UpstashRedis({ url: upstash.url, token: upstash.token });
    const { tell } = reporter(redisStore({ client: viaUpstash(client), key: "one-trip" }));
    await tell(up("p"));
    const before = upstash.commands();
    for (let i = 0; i < 5; i++) await tell(up("p"));
    expect(upstash.commands() - before).toBe(5);
  });

  /** The commands that Redis ran meanwhile, those inside scripts included. */
  async function commandsOf(work: () => Promise<unknown>): Promise<number> {
    await redis.config("RESETSTAT");
    await work();
    const counts = (await redis.info("commandstats")).matchAll(
      /cmdstat_(?!config).*?:calls=(\d+)/g,
    );
    return [...counts].reduce((sum, [, calls]) => sum + Number(calls), 0);
  }

  test("a read costs one command and a swap five, with each client", async () => {
    const nodeRedis = await createClient({ url: server.url }).connect();
    onTestFinished(() => nodeRedis.destroy());
    const { url, token } = upstash;
    const clients = [
      viaIoredis(redis),
      viaNodeRedis(nodeRedis),
      viaUpstash(new UpstashRedis({ url, token })),
      viaUpstash(new UpstashRedis({ url, token, automaticDeserialization: false })),
      viaBun({ send: (command, args) => redis.call(command, ...args) }),
    ];
    for (const [i, client] of clients.entries()) {
      const open = () => redisStore({ client, key: `cost-${i}` });
      const store = open();
      const isolate = { type: "isolate", endpoint: "q" } as const;
      await store.command({ ...isolate, endpoint: "p" });
      expect(await commandsOf(() => store.command(isolate))).toBeLessThanOrEqual(1 + 5);
      expect(await commandsOf(() => open().command(isolate))).toBe(1);
    }
  });

  test("a new process with a wrong clock writes by the clock of Redis", async () => {
    const wrong = vi.spyOn(Date, "now").mockReturnValue(1_000);
    onTestFinished(() => wrong.mockRestore());
    await reporter(redisStore({ client: viaIoredis(redis), key: "clock" })).tell(up("p"));
    expect(await redis.hget("{clock}:state", "text")).toMatch(/"heardAt":\d{13}/);
  });

  test("all keys share one cluster slot and have an expiry", async () => {
    const client = viaIoredis(redis);
    await reporter(redisStore({ client, key: "shop" })).tell(up("p"));
    await redisStore({ client, key: "shop" }).lease(LEASE);
    await redisStore({ client, key: "eu:{shop}" }).lease(LEASE);
    expect((await redis.keys("*shop*")).sort())
      .toEqual(["eu:{shop}:lease:prober", "{shop}:lease:prober", "{shop}:state"]);
    for (const key of await redis.keys("*shop*")) {
      expect(await redis.pttl(key)).toBeGreaterThan(6 * 86_400_000);
    }
  });

  test("a lease written by 0.1.0 is honoured, and a newer version's lease is not overwritten", async () => {
    const store = redisStore({ client: viaIoredis(redis), key: "years" });
    const key = "{years}:lease:prober";
    const till = `${Date.now() + 60_000}`;
    await redis.hset(key, { holder: "a", token: "7", till });
    expect(await store.lease({ ...LEASE, holder: "b" })).toMatchObject({ held: false });
    expect(await store.lease(LEASE)).toMatchObject({ held: true, token: 7 });
    const newer = { v: "2", holder: "a", token: "8", till: "0" };
    await redis.hset(key, newer);
    for (const call of [store.lease(LEASE), store.unlease(LEASE)]) {
      expect((await storeErrorOf(call)).message).toMatch(
        new RegExp(`lease.+${WORDING.newerStoreFormat}`),
      );
    }
    expect(await redis.hgetall(key)).toEqual(newer);
  });

  test("after data loss, the state has a new origin and lease tokens still increase", async () => {
    const store = redisStore({ client: viaIoredis(redis), key: "lost" });
    const { tell } = reporter(store);
    const before = await tell(up("p"));
    const held = await store.lease(LEASE);
    await redis.del("{lost}:state", "{lost}:lease:prober");
    const after = await tell(up("p"));
    expect(after.origin).not.toBe(before.origin);
    const again = await store.lease({ ...LEASE, holder: "b" });
    if (!held.held || !again.held) throw new Error("nobody else was there");
    expect(again.token).toBeGreaterThan(held.token);
  });

  test("an out-of-memory Redis counts as overloaded, and a key of the wrong type is reported", async () => {
    const small = await startRedis(["--maxmemory", "1", "--maxmemory-policy", "noeviction"]);
    const full = new Ioredis(small.url);
    try {
      const { store, report } = reporter(redisStore({ client: viaIoredis(full), key: "full" }));
      const error = await storeErrorOf(store.sync(report(up("p")), terms()));
      expect(error).toMatchObject({ overloaded: true, message: expect.stringContaining("OOM") });
    } finally {
      full.disconnect();
      await small.stop();
    }
    await redis.set("{taken}:state", "somebody's");
    const { store, report } = reporter(redisStore({ client: viaIoredis(redis), key: "taken" }));
    const error = await storeErrorOf(store.sync(report(up("p")), terms()));
    expect(error.message).toMatch(/WRONGTYPE.*`key` of its own/);
    expect(await redis.get("{taken}:state")).toBe("somebody's");
  });

  test("errors from a failed login or an unreachable server contain no secrets", async () => {
    const guarded = await startRedis(["--requirepass", SECRET]);
    const settings = { maxRetriesPerRequest: 0, retryStrategy: () => null } as const;
    const wrong = new Ioredis(guarded.port, { ...settings, password: `${SECRET}-2` });
    const nobody = new Ioredis(await freePort(), settings);
    const nodeRedis = createClient({ url: `redis://:${SECRET}-2@127.0.0.1:${guarded.port}` });
    for (const one of [wrong, nobody, nodeRedis]) one.on("error", () => {});
    const clients = {
      wrong: viaIoredis(wrong),
      nobody: viaIoredis(nobody),
      closed: viaNodeRedis(nodeRedis),
      upstash: viaUpstash(new UpstashRedis({ url: upstash.url, token: SECRET, retry: false })),
    };
    for (const client of Object.values(clients)) {
      const { store, report } = reporter(redisStore({ client, key: "shop" }));
      const error = await storeErrorOf(store.sync(report(up("p")), terms()));
      const told = [error.message, error.stack, JSON.stringify(error), String(error.cause)].join();
      expect(told).not.toContain(SECRET);
      expect(told).not.toContain("redis.call");
      expect(error.overloaded).toBe(false);
    }
    wrong.disconnect();
    nobody.disconnect();
    await guarded.stop();
  });

  test("a client passed to the wrong via…() function causes an error that explains the mistake", async () => {
    const nodeRedis = await createClient({ url: server.url }).connect();
    const http = new UpstashRedis({ url: upstash.url, token: upstash.token, retry: false });
    const wrong = {
      "ioredis as upstash": viaUpstash(redis as never),
      "ioredis as node-redis": viaNodeRedis(redis as never),
      "ioredis as Bun's": viaBun(redis as never),
      "node-redis as upstash": viaUpstash(nodeRedis as never),
      "node-redis as ioredis": viaIoredis(nodeRedis as never),
      "node-redis as Bun's": viaBun(nodeRedis as never),
      "upstash as ioredis": viaIoredis(http as never),
      "upstash as node-redis": viaNodeRedis(http as never),
      "upstash as Bun's": viaBun(http as never),
    };
    const told: string[] = [];
    for (const [how, client] of Object.entries(wrong)) {
      const error = await storeErrorOf(redisStore({ client, key: "wrong" }).lease(LEASE));
      if (!/made with the `via…` function of that client/.test(error.message)) {
        told.push(`${how}: ${error.message}`);
      }
    }
    nodeRedis.destroy();
    expect(told).toEqual([]);
  });

  test("Upstash's quota errors count as overload, whatever the HTTP status", async () => {
    const client = new UpstashRedis({ url: upstash.url, token: upstash.token, retry: false });
    const { store, report } = reporter(redisStore({ client: viaUpstash(client), key: "shop" }));
    const answers = [
      { status: 400, error: "ERR max requests limit exceeded. Limit: 500000, Usage: 500000." },
      { status: 429, error: "Too Many Requests" },
      { status: 400, error: "ERR max concurrent connections exceeded" },
    ];
    for (const answer of answers) {
      upstash.fail(answer);
      const error = await storeErrorOf(store.sync(report(up("p")), terms()));
      expect({ ...answer, overloaded: error.overloaded }).toEqual({ ...answer, overloaded: true });
    }
    upstash.fail(undefined);
    expect((await store.sync(report(up("p")), terms())).endpoints.length).toBe(1);
  });

  test.each([
    [true, "rate-limited: check its usage"],
    [false, "it is overloaded"],
  ])(
    "Upstash's rate limit with status 200 is overload (pipelines: %s)",
    async (enableAutoPipelining, advice) => {
      const { url, token } = upstash;
      const client = viaUpstash(new UpstashRedis({ url, token, enableAutoPipelining }));
      const { store, report } = reporter(redisStore({ client, key: "shop" }));
      upstash.fail({ status: 200, error: "Your database has been temporarily rate-limited" });
      onTestFinished(() => upstash.fail(undefined));
      for (
        const send of [
          () => store.sync(report(up("p")), terms()),
          () => redisStore({ client, key: "shop" }).lease(LEASE),
        ]
      ) {
        expect(await storeErrorOf(send())).toMatchObject({
          message: expect.stringContaining(advice),
          overloaded: true,
        });
      }
    },
  );

  test("under Next.js, the store shares no request of Upstash's client with the application", async () => {
    const client = new UpstashRedis({ url: upstash.url, token: upstash.token });
    const store = redisStore({ client: viaUpstash(client), key: "own-request" });
    const next = { __nextGetStaticStore: () => new AsyncLocalStorage() };
    vi.stubGlobal("fetch", Object.assign(fetch.bind(undefined), next));
    onTestFinished(() => void vi.unstubAllGlobals());
    const before = upstash.commands();
    await Promise.all([store.lease(LEASE), client.incr("views")]);
    expect(upstash.commands() - before).toBe(2);
  });
});

describe("redisStore()", () => {
  test.each([
    ["LOADING Redis is loading the dataset in memory", true],
    ["BUSY Redis is busy running a script. You can only call SCRIPT KILL", true],
    ["ERR max number of clients reached", true],
    ["READONLY You can't write against a read only replica.", false],
    ["NOPERM User app has no permissions to run the 'eval' command", false],
    ["ERR unknown command 'eval', with args beginning with: 'local key'", false],
    ["CLUSTERDOWN The cluster is down", false],
    ["Connection is closed.", false],
  ])("classifies the Redis error %s", async (message, overloaded) => {
    const client: EvalScript = () => Promise.reject(new Error(message));
    const error = await storeErrorOf(redisStore({ client, key: "shop" }).lease(LEASE));
    expect(error.overloaded).toBe(overloaded);
    expect(error.message).toMatch(/^The redis store was not reached, or refused/);
    expect(error.message).not.toContain("local key");
  });

  test.each([undefined, null, 1, {}, "", "OK", "1 2", "nonsense 1 2", ["1", "2", "3"]])(
    "an invalid reply (%j) causes a StoreError",
    async (answer) => {
      const store = redisStore({ client: () => Promise.resolve(answer), key: "shop" });
      const error = await storeErrorOf(store.lease(LEASE));
      expect(error.message).toContain("via…");
    },
  );

  test("reports all invalid options at once", () => {
    const make = (): unknown => redisStore({ client: "redis://u:secret@h" as never, key: "" });
    expect(problemsOf(make)).toMatchObject([
      { path: "client", allowed: expect.stringContaining("viaUpstash") },
      { path: "key", value: "0 characters" },
    ]);
    expect(make).not.toThrow(/secret/);
  });

  test("requires a key, because applications may share one Redis", () => {
    // @ts-expect-error the key is missing
    const make = (): unknown => redisStore({ client: () => Promise.resolve("") });
    expect(problemsOf(make)).toMatchObject([
      { path: "key", allowed: expect.stringContaining("one for each database") },
    ]);
  });

  test("a client passed to the wrong via…() function is a type error", () => {
    const ways = (ioredis: Ioredis, node: ReturnType<typeof createClient>, up: UpstashRedis) => [
      // @ts-expect-error ioredis is not Upstash's
      viaUpstash(ioredis),
      // @ts-expect-error nor node-redis
      viaUpstash(node),
      // @ts-expect-error its second argument is an object
      viaIoredis(node),
      // @ts-expect-error a list of keys is no number
      viaIoredis(up),
      // @ts-expect-error a list of keys is no object
      viaNodeRedis(up),
      // @ts-expect-error a number is no object
      viaNodeRedis(ioredis),
      // @ts-expect-error has no send(command, args)
      viaBun(up),
    ];
    const clusters = (ioredis: Cluster, node: ReturnType<typeof createCluster>) => [
      viaIoredis(ioredis),
      viaNodeRedis(node),
    ];
    expect([typeof ways, typeof clusters]).toEqual(["function", "function"]);
  });
});
