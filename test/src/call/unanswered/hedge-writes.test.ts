/** A hedged `select` that writes through a view. */

import { describe, expect, test } from "vitest";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground, valueOf } from "../../../adapters/integrations/pg/ground.ts";

describe.skipIf(whyNoCluster() !== undefined)("a hedged read that writes", () => {
  const at = ground(`create table visit (id serial);
    create function visit() returns int language sql as $$
      select pg_advisory_xact_lock_shared(1); insert into visit default values returning id $$;
    create view writing as select visit()`);

  test("returns the primary's result when the replica refuses the hedge", async () => {
    const db = at.holdfast({ readPreference: "primaryPreferred", hedge: { afterMs: 1 } });
    await db.discover();
    await at.other.query("select pg_advisory_lock(1)");
    const result = db.query("select * from writing");
    await expect.poll(() => db.stats().endpoints[1]?.failed, { timeout: 30_000 }).toBe(1);
    await at.other.query("select pg_advisory_unlock(1)");
    expect(await result).toMatchObject({ rows: [{ visit: 1 }], servedBy: "primary" });
    expect(await valueOf(at.other, "select count(*)::int from visit")).toBe(1);
  });

  test("runs on the primary when the replica refuses the first copy while the second one runs", async () => {
    await at.other.query("truncate visit restart identity");
    const db = at.holdfast({ readPreference: "secondaryPreferred", hedge: { afterMs: 1 } });
    await db.discover();
    await at.other.query("select pg_advisory_lock(1)");
    await db.reserve(async (replica) => {
      await replica.query("select pg_advisory_lock(1)");
      const result = db.query("select * from writing");
      await expect.poll(
        () => valueOf(at.other, "select count(*)::int from pg_locks where not granted"),
        { timeout: 30_000 },
      ).toBe(1);
      await replica.query("select pg_advisory_unlock(1)");
      await expect.poll(() => db.stats().endpoints[1]?.failed, { timeout: 30_000 }).toBe(1);
      await at.other.query("select pg_advisory_unlock(1)");
      expect(await result).toMatchObject({ rows: [{ visit: 1 }], servedBy: "primary" });
    }, { readOnly: true });
  });
});
