/** What a waiting call spends of the 50 subrequests that Cloudflare's free plan allows a request. */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { tooManyClients } from "../../../adapters/connectors/scripted/condition.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { MAX_POLL_MS } from "../../../src/time/poll-pause.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { caught, server } from "../../support/stage/mod.ts";
import { all, requests } from "../../support/stage/request.ts";
import { INSERT } from "../../support/stage/waiting.ts";

let place: RequestPlatform;
beforeEach(() => void (place = new RequestPlatform()));
afterEach(() => place[Symbol.dispose]());

/** A client that has written to the primary `a`. */
async function warm(size: number, transport = "socket") {
  const { clock } = place;
  const [a, b] = [server(clock, "primary"), server(clock, "replica")];
  const servers = [a, b, server(clock, "replica")].slice(0, size);
  let beyondConnects = 0;
  const endpoints = servers.map((one, n) => {
    const report = one.report.bind(one);
    one.report = () => {
      if (transport === "http") beyondConnects++;
      return report();
    };
    const connect = one.connect.bind(one);
    one.connect = async (options) => {
      const connection = await connect(options);
      // Over HTTP only a connect that fails stands for a request.
      if (transport === "http") beyondConnects--;
      return connection;
    };
    return { id: `db${n}`, connector: place.bound(Object.assign(one, { transport })) };
  });
  const db = createHoldfastOn(place.runtime, { endpoints, alerts: false });
  const write = () => requests(place, db, 1, (session) => session.query(INSERT));
  await all(place, write());
  await clock.advance(1_000);
  const total = () => servers.reduce((sum, { connects }) => sum + connects, beyondConnects);
  const before = total();
  return { a, b, servers, db, write, spent: () => total() - before };
}

type Warm = Awaited<ReturnType<typeof warm>>;

const OUTAGES: Record<string, (s: Warm) => unknown> = {
  "the primary is down": ({ a }) => a.die(),
  "all are down": ({ servers }) => servers.forEach((one) => one.die()),
  "the primary is silent": ({ a }) => a.condition = "silent",
  "the primary is a replica": ({ a }) => a.role = "replica",
  "the primary is full": ({ a }) =>
    Object.assign(a, { condition: "refusingLogins", loginRefusal: tooManyClients() }),
};

describe.each([1, 2, 3])("with %i endpoints", (size) => {
  describe.each(["socket", "http"])("over %s", (transport) => {
    test.each(Object.entries(OUTAGES))("a write spends at most 40 if %s", async (_, begin) => {
      const s = await warm(size, transport);
      begin(s);
      await all(place, requests(place, s.db, 1, (session) => caught(session.query(INSERT))));
      expect(s.spent()).toBeLessThanOrEqual(40);
    });
  });

  test("a read that any endpoint may serve spends at most 40", async () => {
    const s = await warm(size);
    for (const one of s.servers) one.die();
    const options = { readPreference: "secondaryPreferred" } as const;
    await all(place, requests(place, s.db, 1, (one) => caught(one.query("select 1", [], options))));
    expect(s.spent()).toBeLessThanOrEqual(40);
  });

  test("a call is served if the outage ends shortly before its wait does", async () => {
    const s = await warm(size);
    for (const one of s.servers) one.die();
    const waiting = s.write();
    await place.clock.advance(27_900);
    for (const one of s.servers) one.revive();
    expect(await all(place, waiting)).toMatchObject([{ servedBy: "db0" }]);
  });
});

test("calls that wait together share the probes", async () => {
  const s = await warm(1);
  s.a.die();
  await all(place, requests(place, s.db, 5, (session) => caught(session.query(INSERT))));
  expect(s.spent()).toBeLessThanOrEqual(40);
});

test.each<[string, number, number, number, (s: Warm) => unknown]>([
  ["a short restart", 1, 850, 150, ({ a }) => a.revive()],
  [
    "a late promotion",
    3,
    20_000,
    MAX_POLL_MS + 50,
    ({ b }) => Object.assign(b, { role: "primary", generation: 2 }),
  ],
  ["a late restart, if a new call comes", 1, 20_000, 150, (s) => [s.a.revive(), s.write()]],
])("calls go on in the next round after %s", async (_, size, outageMs, withinMs, end) => {
  const s = await warm(size);
  s.a.die();
  s.write();
  s.write();
  await place.clock.advance(outageMs);
  expect(s.db.stats().buffer.waiting).toBe(2);
  end(s);
  await place.clock.advance(withinMs);
  expect(s.db.stats().buffer).toMatchObject({ waiting: 0, expired: 0 });
});
