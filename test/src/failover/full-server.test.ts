import { describe, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { errorOf, server, stage } from "../../support/stage/mod.ts";
import { all, requests, requestStage } from "../../support/stage/request.ts";
import { INSERT, promote } from "../../support/stage/waiting.ts";
import { virtualRuntime } from "../../support/virtual.ts";

/** A client with default options and no declared roles. Its primary has no room beyond `held` reserved connections. */
async function full(urls: number, held = 0) {
  const runtime = virtualRuntime(7);
  const { clock } = runtime;
  const [a, b] = [server(clock, "primary"), server(clock, "replica")];
  const endpoints = [{ id: "a", connector: a }, { id: "b", connector: b }].slice(0, urls);
  const db = createHoldfastOn(runtime, { endpoints });
  for (let n = 0; n < held; n++) await clock.runUntil(db.reserve());
  a.maxConnections = held;
  a.connects = 0;
  const write = () => db.query(INSERT).then(() => "ok", (error) => error.code);
  return { db, clock, a, b, write };
}

describe.each([[1, 0], [2, 0], [1, 2]])(
  "a full server, %d URLs, %d connections held",
  (urls, held) => {
    test.each([1, 1_000])("%d waiting calls cause few logins", async (length) => {
      const s = await full(urls, held);
      for (let n = 0; n < length; n++) void s.write();
      await s.clock.advance(15_000);
      expect(s.a.connects).toBeLessThanOrEqual(33);
    });

    test("100 calls a second share their logins, and the next call finds room promptly", async () => {
      const s = await full(urls, held);
      for (let n = 0; n < 800; n++) {
        void s.write();
        await s.clock.advance(10);
      }
      expect(s.a.connects).toBeLessThan(100);
      s.a.maxConnections = 100;
      await s.clock.advance(250);
      expect(s.a.statements).toContain(INSERT);
    });

    test.each([3_000, 3_300, 3_600])(
      "a new call after %d ms does not wait for the backoff",
      async (fullMs) => {
        const s = await full(urls, held);
        const first = s.write();
        await s.clock.advance(fullMs);
        s.a.maxConnections = 100;
        const since = s.clock.now();
        expect(await s.clock.runUntil(Promise.all([first, s.write()]))).toEqual(["ok", "ok"]);
        expect(s.clock.now() - since).toBeLessThan(250);
      },
    );
  },
);

test("a call that a probe admits gets that probe's connection, and does not log in", async () => {
  const s = await full(2, 0);
  const writing = s.write();
  await s.clock.advance(3_000);
  s.a.maxConnections = 100;
  expect(await s.clock.runUntil(writing)).toBe("ok");
  await s.clock.advance(10);
  expect(s.a.open).toBe(1);
});

test("a few calls a second cause hardly more logins than one each", async () => {
  const s = await full(1);
  for (let n = 0; n < 60; n++) {
    void s.write();
    await s.clock.advance(250);
  }
  expect(s.a.connects).toBeLessThan(66);
});

test("a call that waits in vain reports the server's refusal", async () => {
  const s = await full(1);
  const error = await errorOf(s, s.db.query(INSERT));
  expect(error).toMatchObject({ code: "UNAVAILABLE", sqlState: "53300", executed: "no" });
});

test.each([5_000, 5_300, 5_600])(
  "a failover after %d ms at a full primary is noticed within two rounds",
  async (fullMs) => {
    const s = stage();
    await s.clock.runUntil(s.db.discover());
    s.a.maxConnections = 0;
    s.a.cut();
    const write = s.db.query(INSERT);
    await s.clock.advance(fullMs);
    s.a.die();
    promote(s);
    const since = s.clock.now();
    expect((await s.clock.runUntil(write)).servedBy).toBe("b");
    expect(s.clock.now() - since).toBeLessThan(220);
  },
);

test("reads pass a full replica by without delay", async () => {
  const s = stage({ readPreference: "secondaryPreferred" });
  s.b.maxConnections = s.c.maxConnections = 0;
  for (let n = 0; n < 20; n++) {
    expect((await s.clock.runUntil(s.db.query("select 1"))).elapsedMs).toBeLessThan(20);
  }
  expect(s.b.connects).toBeLessThan(10);
});

test("requests with connections of their own share the backoff", async () => {
  using place = new RequestPlatform();
  const s = requestStage(place);
  s.a.maxConnections = 0;
  const started = [];
  for (let n = 0; n < 50; n++) {
    started.push(...requests(place, s.db, 1, (session) => session.query(INSERT)));
    await s.clock.advance(10);
  }
  await s.clock.advance(8_000);
  expect(s.a.connects).toBeLessThan(35);
  s.a.maxConnections = 100;
  await all(place, started);
});
