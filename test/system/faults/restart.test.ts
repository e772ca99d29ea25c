/** The only database restarts under load: nobody who has time left sees it. */

import { expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../src/entries/create-holdfast.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const EVERY_MS = 20;

test.skipIf(missing)(
  "a restart of the only server fails no read and no unsent write",
  { timeout: 120_000 },
  async () => {
    await using cluster = await startCluster({ replicas: 0 });
    const db = createHoldfast({
      endpoints: [{ id: "a", connector: postgres(cluster.primary.url()) }],
    });
    const ends: Promise<string>[] = [];
    await db.query("create table t (n int)");
    const call = (): void => {
      const text = ends.length % 2 === 0 ? "select 1" : "insert into t values (1)";
      ends.push(db.query(text).then(() => "ok", (error) => error.code));
    };
    const timer = setInterval(call, EVERY_MS);
    try {
      await until(() => ends.length > 20, { what: "callers" });
      await cluster.primary.stop();
      const before = ends.length;
      await until(() => ends.length > before + 50, { what: "callers who find nobody" });
      await cluster.primary.start();
      await db.query("select 1");
    } finally {
      clearInterval(timer);
    }
    const codes = new Set(await Promise.all(ends));
    codes.delete("AMBIGUOUS_WRITE");
    expect([...codes]).toEqual(["ok"]);
    await db.close();
  },
);
