/** Callers that do not read their responses count against the limits, and cannot block the connection pool. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { holdfastApp } from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { createTokens } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const WIDE = "select repeat('naïve ⚓', 1000) as doc from generate_series(1, 200)";

describe.skipIf(missing)(`unread responses ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  let ask: (statement: string, accept?: string) => Promise<Response>;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    db = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: cluster.primary.url() }) }],
      pool: { max: 2 },
    });
    const { tokens, entries } = await createTokens();
    const app = holdfastApp(db, { tokens: entries, limits: { maxConcurrent: 3 } });
    ask = async (statement, accept = "application/json") =>
      await app.request("/query", {
        method: "POST",
        headers: { authorization: `Bearer ${tokens.write}`, accept },
        body: JSON.stringify({ statement }),
      });
  });
  afterAll(async () => {
    await db?.close();
    await cluster?.stop();
  });

  test("a large JSON response holds its concurrency slot until it is read, and arrives intact", async () => {
    const [first, second, third] = await Promise.all([ask(WIDE), ask(WIDE), ask(WIDE)]);
    expect(await (await ask("select 1")).json()).toMatchObject({ error: { code: "TOO_MANY" } });
    const text = await first.text();
    expect(first.headers.get("content-length")).toBe(String(new TextEncoder().encode(text).length));
    expect((JSON.parse(text) as { rows: object[] }).rows).toEqual(
      Array.from({ length: 200 }, () => ({ doc: "naïve ⚓".repeat(1_000) })),
    );
    expect((await ask("select 1")).status).toBe(200);
    await second.body?.cancel();
    await third.body?.cancel();
  });

  test("a stalled NDJSON reader gets TOO_SLOW when another call needs its connection", async () => {
    const long = "select repeat('x', 1000) as doc from generate_series(1, 50000)";
    const lines = await Promise.all([1, 2].map(() => ask(long, "application/x-ndjson")));
    expect(lines.map(({ status }) => status)).toEqual([200, 200]);
    const other = await ask("select 1 as n");
    expect(await other.json()).toMatchObject({ rows: [{ n: 1 }] });
    const ends = await Promise.all(lines.map(async (one) => (await one.text()).trimEnd()));
    const broken = ends.filter((text) => text.slice(text.lastIndexOf("\n")).includes("TOO_SLOW"));
    expect(broken.length).toBeGreaterThan(0);
  }, 60_000);
});
