/** The HTTP statements that one request of a Worker starts together. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { server } from "../../support/stage/mod.ts";

const SLOW = "select slow";
const INSERT = "insert into t values (1)";

let place: RequestPlatform;
beforeEach(() => {
  place = new RequestPlatform();
});
afterEach(() => place[Symbol.dispose]());

/** Cloudflare queues a request's fetches while six wait for their response. Local workerd does not. */
function cloudflareLimit(): <T>(send: () => Promise<T>) => Promise<T> {
  const queue: (() => void)[] = [];
  let free = 6;
  return async (send) => {
    if (free > 0) free--;
    else await new Promise<void>((resolve) => queue.push(resolve));
    try {
      return await send();
    } finally {
      const next = queue.shift();
      if (next) next();
      else free++;
    }
  };
}

/** A client of HTTP endpoints, at which a statement takes 10 ms, and `SLOW` 8 s. */
function httpStage(
  options: Partial<HoldfastOptions> = {},
  { limit = <T>(send: () => Promise<T>) => send(), traits = {} } = {},
) {
  const { clock } = place;
  const sent = { now: 0, most: 0 };
  const overHttp = (inner: Connector): Connector => ({
    ...place.bound(inner),
    transport: "http",
    ...traits,
    async connect(terms) {
      const connection = await place.bound(inner).connect(terms);
      const run = connection.run.bind(connection), inspect = connection.inspect.bind(connection);
      connection.inspect = () => limit(inspect);
      connection.run = (text, params, how) =>
        limit(async () => {
          sent.most = Math.max(sent.most, ++sent.now);
          await new Promise<void>((wake) => clock.after(text === SLOW ? 8_000 : 10, wake));
          sent.now--;
          return await run(text, params, how);
        });
      return connection;
    },
  });
  const [a, b] = [server(clock, "primary"), server(clock, "replica")];
  const endpoints = [
    { id: "a", role: "primary", connector: overHttp(a) },
    { id: "b", role: "replica", connector: overHttp(b) },
  ] as const;
  const db = createHoldfastOn(place.runtime, {
    endpoints: options.readPreference ? endpoints : endpoints.slice(0, 1),
    alerts: false,
    ...options,
  });
  const together = (count: number, text: string) =>
    clock.runUntil(
      place.request((ctx) => {
        const session = db.session({ ctx });
        return Promise.all(Array.from({ length: count }, () => session.query(text)));
      }).answer,
    );
  return { db, b, sent, together };
}

test.each(["select 1", INSERT])("ten of `%s` are under way at once", async (text) => {
  const { sent, together } = httpStage();
  await together(10, text);
  expect(sent.most).toBe(10);
});

test.each([2, 25])("pool.max: %i is their limit", async (max) => {
  const { sent, together } = httpStage({ pool: { max } });
  await together(30, "select 1");
  expect(sent.most).toBe(max);
});

test("with several endpoints they are four, which leaves room for a check and a copy", async () => {
  const { sent, together } = httpStage({ readPreference: "secondaryPreferred" });
  await together(10, "select 1");
  expect(sent.most).toBe(4);
});

test("the calls of a pool object go three at a time: all requests share its connections", async () => {
  const { sent, together } = httpStage({}, { traits: { hasPoolObject: true } });
  await together(10, "select 1");
  expect(sent.most).toBe(3);
});

test("a health check that Cloudflare queues behind slow statements does not fail", async () => {
  const { db, together } = httpStage({}, { limit: cloudflareLimit() });
  const failed: unknown[] = [];
  db.on("probe", (event) => void (event.ok || failed.push(event)));
  const results = await together(8, SLOW);
  expect(results.map(({ attempts }) => attempts)).toEqual(Array(8).fill(1));
  expect(failed).toEqual([]);
});

test.each([1, 8])("%i reads leave a frozen replica, which becomes suspect", async (count) => {
  const { db, b, together } = httpStage({ readPreference: "secondaryPreferred" }, {
    limit: cloudflareLimit(),
  });
  await together(1, "select 1");
  // Over HTTP a connect sends nothing: the statement is what hangs.
  const connect = b.connect.bind(b);
  b.connect = async (terms) => Object.assign(await connect(terms), { deaf: true });
  const results = await together(count, "select 1");
  expect(new Set(results.map(({ servedBy }) => servedBy))).toEqual(new Set(["a"]));
  await place.clock.advance(5_000);
  expect(db.stats().endpoints[1]?.health).not.toBe("alive");
});

test("statements that outlast the usual timeout do not hide a frozen server for ever", async () => {
  const { db, b, together } = httpStage({
    readPreference: "secondary",
    execution: { timeout: { queryMs: 3_000 } },
  });
  await together(1, "select 1");
  b.condition = "silent";
  place.request((ctx) => {
    const session = db.session({ ctx });
    const read = () => session.query("select 1", [], { timeoutMs: 120_000 });
    return Promise.allSettled(Array.from({ length: 8 }, read));
  });
  await place.clock.advance(5_000);
  expect(db.stats().endpoints[1]?.health).not.toBe("alive");
});
