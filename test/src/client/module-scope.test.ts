import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KnownRequests, MAX_LONG } from "../../../src/client/known-requests.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { caught, server } from "../../support/stage/mod.ts";
import { all, requestStage } from "../../support/stage/request.ts";
import { WORDING } from "../../support/wording.ts";

const INSERT = "insert into t values (1)";

describe("a client at module scope, with request-scoped I/O", () => {
  let place: RequestPlatform;
  beforeEach(() => {
    place = new RequestPlatform();
  });
  afterEach(() => place[Symbol.dispose]());

  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => place.runtime.clock.after(ms, resolve));
  const many = <T>(count: number, work: () => Promise<T>): Promise<T[]> =>
    all(place, Array.from({ length: count }, () => place.request(work)));

  test("direct calls and all sessions of a request share one connection", async () => {
    const { db, a } = requestStage(place);
    const early = db.session();
    const request = place.request(async (ctx) => {
      await db.execute(INSERT);
      await db.transaction((tx) => tx.query(INSERT));
      await early.execute(INSERT);
      for (let n = 0; n < 20; n++) await db.session({ ctx }).execute(INSERT);
      await db.session({ waitUntil: (work) => ctx.waitUntil(work) }).execute(INSERT);
    });
    await all(place, [request]);
    expect(a.connects).toBe(1);
  });

  test("90 concurrent requests each use one connection for their sequential statements", async () => {
    const { db, a } = requestStage(place, { readPreference: "primary" });
    await many(1, () => db.execute(INSERT));
    await many(90, async () => {
      for (let n = 0; n < 3; n++) await db.execute(INSERT);
    });
    expect(a.connects).toBe(91);
    await place.clock.advance(1_000);
    expect(a.open).toBe(0);
  });

  test("a Durable Object reuses its connection after 5 s and 100 other requests", async () => {
    const { db, a } = requestStage(place, { readPreference: "primary" });
    const object = place.request(async () => {
      await db.execute(INSERT);
      await pause(5_000);
      await db.execute(INSERT);
    });
    for (let n = 0; n < 100; n++) await many(1, () => db.execute(INSERT));
    await all(place, [object]);
    expect(a.connects).toBe(101);
  });

  test("a long request beyond the limit keeps no idle connection", () => {
    const requests = new KnownRequests({ runtime: place.runtime } as never);
    let closed = 0;
    for (let n = 0; n < MAX_LONG + 3; n++) {
      requests.beat({ hasConnections: true, closeIdle: () => closed++ } as never);
    }
    expect(closed).toBe(3);
  });

  test("140 Durable Objects keep one connection each", async () => {
    const { db, a } = requestStage(place, { readPreference: "primary" });
    await many(1, () => db.execute(INSERT));
    a.maxConnections = 200;
    await many(140, async () => {
      for (let n = 0; n < 2; n++) await db.execute(INSERT).then(() => pause(1_000));
    });
    expect(a.connects).toBe(141);
  });

  test("concurrent calls succeed if the runtime cannot identify the current request", async () => {
    const a = server(place.clock, "primary");
    const { here: _, ...runtime } = place.runtime;
    const db = createHoldfastOn(runtime, { endpoints: [{ id: "a", connector: place.bound(a) }] });
    const session = db.session();
    const served = await many(5, async () => {
      await session.execute(INSERT);
      return (await db.execute(INSERT)).servedBy;
    });
    expect(served).toEqual(["a", "a", "a", "a", "a"]);
  });

  test("the sessions of a request may together exceed one session's connection limit", async () => {
    const { db } = requestStage(place);
    const request = place.request(async (ctx) => {
      const held = [];
      for (let n = 0; n < 8; n++) held.push(await db.session({ ctx }).reserve());
      for (const connection of held) await connection.release();
      return held.length;
    });
    expect(await all(place, [request])).toEqual([8]);
  });

  test("closing a request's last session closes its connections", async () => {
    const { db, a } = requestStage(place, { readPreference: "primary" });
    const request = place.request(async (ctx) => {
      const [first, second] = [db.session({ ctx }), db.session({ ctx })];
      await first.execute(INSERT);
      await first.close();
      await second.execute(INSERT);
      const connects = a.connects;
      await second.close();
      const open = a.open;
      await db.session({ ctx }).execute(INSERT);
      return { connects, open };
    });
    expect(await all(place, [request])).toEqual([{ connects: 1, open: 0 }]);
  });

  test("close() waits for the request's calls, closes its connections, and fails no call", async () => {
    const { db, a } = requestStage(place, { readPreference: "primary" });
    const closing = place.request(async () => {
      let isDone = false;
      void db.transaction((tx) => tx.query(INSERT).then(() => pause(100))).then(() =>
        isDone = true
      );
      await pause(50);
      await db.close();
      await pause(10);
      const open = a.open;
      await db.execute(INSERT);
      return { isDone, open };
    });
    const other = place.request(() =>
      db.transaction((tx) => tx.query(INSERT).then(() => pause(500)))
    );
    expect(await all(place, [closing])).toEqual([{ isDone: true, open: 1 }]);
    await all(place, [other]);
    await many(1, () => db.execute(INSERT));
  });

  test("a shared session reads from the primary after a cancelled request wrote through it", async () => {
    const { db } = requestStage(place);
    const shared = db.session();
    const writer = place.request(async () => {
      await shared.execute(INSERT);
      writer.cut();
    });
    await place.clock.advance(100);
    expect(await many(1, async () => (await shared.query("select 1")).servedBy)).toEqual(["a"]);
  });

  test("a call outside a request rejects with advice to call from a handler", async () => {
    const { db } = requestStage(place);
    expect((await caught(db.query("select 1"))).message).toMatch(WORDING.useHandler);
    await db.close();
  });
});
