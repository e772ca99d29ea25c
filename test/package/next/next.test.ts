/** In Next.js a write reaches the database each time, and a page that reads is not frozen when the application is built. */

import { describe, expect, test } from "vitest";
import { webhook } from "../../../adapters/telemetry/alerts/mod.ts";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../mod.ts";
import { ALERT } from "../../adapters/telemetry/alerts/runtime.ts";
import { DynamicServerError, patchFetch, type Segment } from "./patched-fetch.ts";

/** A connector, and an answer of what it speaks to. */
const CONNECTORS: readonly (readonly [string, () => Connector, object])[] = [
  [
    "neon",
    () => neon("postgres://u:p@ep-a.eu-central-1.aws.neon.tech/shop"),
    { fields: [], rows: [], command: "UPDATE", rowCount: 1 },
  ],
  [
    "planetscale",
    () => planetscale("mysql://u:p@aws.connect.psdb.cloud/shop"),
    { session: {}, result: { rowsAffected: "1" } },
  ],
  [
    "remote",
    () => remote({ url: "https://db.example.com", token: "hf_1" }),
    { rows: [], fields: [], rowsAffected: 1, command: "UPDATE" },
  ],
];

const WRITE = "update views set n = n + 1";

const holds = (text: string) => ({ body }: RequestInit): boolean =>
  typeof body === "string" && body.includes(text);

function holdfast(connector: Connector): Holdfast {
  return createHoldfast({
    endpoints: [{ id: "a", role: "primary", connector }],
    alerts: false,
  });
}

/** What reached the place that is asked, and how it answers. */
function origin(answer: object): {
  readonly sent: RequestInit[];
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
} {
  const sent: RequestInit[] = [];
  return {
    sent,
    fetch: (_, init) => {
      sent.push(init);
      return Promise.resolve(Response.json(answer));
    },
  };
}

describe.each(CONNECTORS)("%s", (_, connect, answer) => {
  test.each<readonly [string, Segment]>([
    ["an ordinary route", {}],
    ['a route with fetchCache = "force-cache"', { fetchCache: "force-cache" }],
    ["a page re-rendered by hot reload", { isHmrRefresh: true }],
  ])("one write sent three times runs three times in %s", async (__, segment) => {
    const { sent, fetch } = origin(answer);
    using _patched = patchFetch(fetch, segment);
    await using db = holdfast(connect());
    for (let i = 0; i < 3; i++) {
      expect(await db.query(WRITE)).toMatchObject({ rowsAffected: 1 });
    }
    const writes = sent.filter(holds(WRITE));
    expect(writes.map(({ cache }) => cache)).toEqual(["no-store", "no-store", "no-store"]);
  });

  test("Next.js's prerender bailout is rethrown unchanged and does not open the circuit", async () => {
    const { sent, fetch } = origin(answer);
    await using db = holdfast(connect());
    {
      using _patched = patchFetch(fetch, { isPrerendered: true });
      for (let i = 0; i < 10; i++) {
        await expect(db.query("select 1")).rejects.toBeInstanceOf(DynamicServerError);
      }
      expect(sent.filter(holds("select 1"))).toEqual([]);
    }
    expect(db.stats().endpoints[0]).toMatchObject({ circuit: "closed" });
    using _patched = patchFetch(fetch, {});
    expect(await db.query(WRITE)).toMatchObject({ rowsAffected: 1, attempts: 1 });
  });

  test("a health check is sent even during prerendering", async () => {
    const { sent, fetch } = origin(answer);
    using _patched = patchFetch(fetch, { isPrerendered: true });
    const connection = await connect().connect({ timeoutMs: 1_000 });
    await connection.inspect().catch(() => {});
    expect(sent.length).toBeGreaterThan(0);
  });
});

test("a webhook bypasses the fetch cache", async () => {
  const { sent, fetch } = origin({});
  using _patched = patchFetch(fetch, { isPrerendered: true });
  const sink = webhook("https://hooks.example.com/a", { secret: `whsec_${btoa("x".repeat(32))}` });
  const { signal } = new AbortController();
  await sink(ALERT, signal);
  await sink(ALERT, signal);
  expect(sent.map(({ cache }) => cache)).toEqual(["no-store", "no-store"]);
});
