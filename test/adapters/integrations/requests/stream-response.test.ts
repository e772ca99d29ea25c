/** `streamResponse` answers only once the database has. */

// Needs its own process: @hono/node-server, in other files, replaces the global `Response`.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { type Holdfast, streamResponse } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";

describe.skipIf(whyNoCluster())(`streamResponse ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    db = connect(cluster.primary.url(), { pool: { max: 1 } });
  });
  afterAll(() => db.close().then(() => cluster.stop()));

  const numbers = (count: number): string => `select generate_series(1, ${count}) as n`;
  async function* lines(on: Holdfast, text: string): AsyncGenerator<string> {
    for await (const { n } of on.stream<{ n: number }>(text)) yield `${n}\n`;
  }

  test("rows in place of their lines are refused", async () => {
    await expect(streamResponse(db.stream(numbers(1e9)) as never)).rejects.toMatchObject({
      code: "USAGE",
    });
    expect(await db.sql`select 1 as n`.one()).toEqual({ n: 1 });
  });

  describe.each<[string, (on: Holdfast, text: string) => AsyncIterable<string | Uint8Array>]>([
    ["a COPY", (on, text) => copyTo(on, `copy (${text}) to stdout`)],
    ["the lines of a stream", lines],
  ])("of %s", (_name, body) => {
    test.each([0, 1, 50_000])("has all of %i rows, and the given headers", async (count) => {
      const response = await streamResponse(body(db, numbers(count)), { headers: { a: "b" } });
      const expected = Array.from({ length: count }, (_, at) => `${at + 1}\n`).join("");
      expect([response.headers.get("a"), await response.text()]).toEqual(["b", expected]);
    });

    test("rejects if the database is down, or refuses the statement", async () => {
      const url = `postgres://app@127.0.0.1:${await freePort()}/shop`;
      await using down = connect(url, { buffer: { windowMs: 0 } });
      await expect(streamResponse(body(down, numbers(1)))).rejects.toMatchObject({
        retryLater: true,
      });
      await expect(streamResponse(body(db, "select * from missing")))
        .rejects.toMatchObject({ sqlState: "42P01" });
    });

    test("fails its body after a later error", async () => {
      const text = `select 1 / (n - 300000) as n from (${numbers(300_000)}) all_numbers`;
      await expect((await streamResponse(body(db, text))).text())
        .rejects.toMatchObject({ sqlState: "22012" });
    });

    test("frees the connection if the body is cancelled, or the response cannot be made", async () => {
      await (await streamResponse(body(db, numbers(1e9)))).body?.cancel();
      await expect(streamResponse(body(db, numbers(1e9)), { status: 7 })).rejects.toThrow(
        RangeError,
      );
      expect(await db.sql`select 1 as n`.one()).toEqual({ n: 1 });
    });
  });
});
