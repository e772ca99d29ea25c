/** How much of a result is read at once, over a real PostgreSQL. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/postgres/mod.ts";
import { readPieces } from "../../../adapters/http/stream/cursor.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`readPieces() ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    db = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: cluster.primary.url() }) }],
    });
  });
  afterAll(async () => {
    await db?.close();
    await cluster?.stop();
  });

  /** The rows of each piece. */
  function piecesOf(statement: string): Promise<number[]> {
    return db.transaction(async (tx) => {
      const counts: number[] = [];
      for await (const { rows } of readPieces(tx, { statement }, false)) counts.push(rows.length);
      return counts;
    }, { readOnly: true });
  }

  test("of rows as wide as a piece never more than one is in memory", async () => {
    const pieces = await piecesOf("select repeat('x', 2000000) from generate_series(1, 12)");
    expect(Math.max(...pieces)).toBe(1);
    expect(pieces.reduce((sum, count) => sum + count)).toBe(12);
  });

  test("pieces of narrow rows grow to a thousand", async () => {
    const pieces = await piecesOf("select i from generate_series(1, 2500) i");
    expect(pieces).toEqual([1, 10, 100, 1_000, 1_000, 389]);
  });
});
