/**
 * Read your writes on a real cluster: asynchronous replicas, late and paused on purpose.
 */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { ReadYourWritesOptions } from "../../../src/options/types.ts";
import type { Session } from "../../../src/session.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const LOOPS = 400;
/** A `catchUpMs` against a hang, not an expectation of speed. */
const PATIENT_MS = 15_000;

/** `pg_wal_replay_pause()` only requests the pause. */
async function pause(replica: ClusterNode): Promise<void> {
  await replica.query("select pg_wal_replay_pause()");
  const paused = "select where pg_get_wal_replay_pause_state() = 'paused'";
  await until(async () => (await replica.query(paused)).length > 0, { what: "replay to pause" });
}

describe.skipIf(whyNoCluster() !== undefined)("a session's bookmark on a real cluster", () => {
  let cluster: Cluster;
  let b: ClusterNode;
  let c: ClusterNode;

  beforeEach(async () => {
    cluster = await startCluster({ replicas: 2 });
    [b, c] = cluster.replicas as [ClusterNode, ClusterNode];
    await cluster.primary.query("create table t (id int primary key)");
    await cluster.waitCaughtUp();
  });
  afterEach(() => cluster.stop());

  const holdfast = (session: ReadYourWritesOptions = {}): Holdfast =>
    createHoldfast({
      endpoints: [
        { id: "a", role: "primary", connector: postgres(cluster.primary.url()) },
        { id: "b", role: "replica", connector: postgres(b.url()) },
        { id: "c", role: "replica", connector: postgres(c.url()) },
      ],
      readPreference: "secondaryPreferred",
      balance: "roundRobin",
      session,
    });

  const sees = async (session: Session, id: number): Promise<{ there: boolean; by: string }> => {
    const { rows, servedBy } = await session.query("select 1 from t where id = ?", [id]);
    return { there: rows.length === 1, by: servedBy };
  };

  test(`none of ${LOOPS} reads misses the preceding write`, async () => {
    await using db = holdfast();
    await db.discover();
    // These reads race with replication: the machine's speed decides which server answers.
    for (let id = 0; id < LOOPS; id++) {
      const session = db.session();
      await session.query("insert into t values (?)", [id]);
      // Half of them as the next request would come: a moment later.
      if (id % 2 === 0) await session.bookmark();
      expect((await sees(session, id)).there).toBe(true);
    }
  });

  test("replicas serve every read whose bookmark they have replayed", async () => {
    await using db = holdfast();
    await db.discover();
    const servers = new Set<string>();
    for (let first = 1; first <= LOOPS / 2; first += 10) {
      const sessions = Array.from({ length: 10 }, () => db.session());
      for (const [i, session] of sessions.entries()) {
        await session.query("insert into t values (?)", [first + i]);
        await session.bookmark();
      }
      // A bookmark may include WAL that is not flushed yet, and so not replicated: a commit flushes it.
      await db.query("insert into t values (?)", [-first]);
      await cluster.waitCaughtUp();
      for (const [i, session] of sessions.entries()) {
        const { there, by } = await sees(session, first + i);
        expect(there).toBe(true);
        servers.add(by);
      }
    }
    expect(servers).toEqual(new Set(["b", "c"]));
  });

  test("reads skip a lagging replica and go to the replica that has caught up", async () => {
    await pause(c);
    await using db = holdfast({ catchUpMs: PATIENT_MS });
    await using impatient = holdfast({ catchUpMs: 1 });
    await db.discover();
    for (let id = 0; id < 40; id++) {
      const session = impatient.session();
      await session.query("insert into t values (?)", [id]);
      await session.bookmark();
      expect((await sees(session, id)).there).toBe(true);
    }
    const { behind } = impatient.stats().bookmarks;
    expect(behind).toBeGreaterThan(0);
    // Where it is waited for, it comes.
    const session = db.session({ readPreference: "secondary" });
    await session.query("insert into t values (1000)");
    await session.bookmark();
    // Flushes the WAL up to the bookmark.
    await db.query("insert into t values (1001)");
    const reads = Array.from({ length: 4 }, () => sees(session, 1000));
    await c.query("select pg_wal_replay_resume()");
    const found = await Promise.all(reads);
    expect(found.every(({ there, by }) => there && by !== "a")).toBe(true);
  });

  test("goes through a cookie to another process", async () => {
    for (const one of [b, c]) await pause(one);
    const options = { bookmarkSecret: "not the one you use", catchUpMs: 1 };
    await using db = holdfast(options);
    const session = db.session();
    await session.query("insert into t values (1)");
    const bookmark = await session.bookmark() ?? "";
    expect(bookmark).toMatch(/^[A-Za-z0-9._-]{20,199}$/);

    await using other = holdfast(options);
    expect((await sees(other.session(), 1)).there).toBe(false);
    expect(await sees(other.session({ bookmark }), 1)).toEqual({ there: true, by: "a" });
    for (const one of [b, c]) await one.query("select pg_wal_replay_resume()");
    const { there } = await until(async () => {
      const seen = await sees(other.session({ bookmark }), 1);
      return seen.by !== "a" && seen;
    }, { what: "a replica that has it" });
    expect(there).toBe(true);
  });

  test("of another database is refused", async () => {
    await using theirs = await startCluster({ replicas: 0 });
    await using their = createHoldfast({
      endpoints: [{ id: "x", connector: postgres(theirs.primary.url()) }],
    });
    const session = their.session();
    await session.query("create table t (id int)");
    const bookmark = await session.bookmark();
    await using db = holdfast();
    await expect(sees(db.session({ bookmark }), 1)).rejects.toMatchObject({ code: "BOOKMARK" });
  });

  test("after a failover, the restarted old primary serves no session that saw the new primary", async () => {
    await using db = holdfast();
    const session = db.session();
    await session.query("insert into t values (1)");
    const before = await session.bookmark();
    await cluster.waitCaughtUp();
    await cluster.primary.kill();
    await b.promote();
    await cluster.follow(c, b);
    const next = db.session({ bookmark: before });
    expect((await sees(next, 1)).there).toBe(true);
    await until(async () => {
      await next.query("insert into t values (2) on conflict do nothing");
      return true;
    }, { what: "a write on the new primary", timeoutMs: 30_000 });
    const after = await next.bookmark() ?? "";
    // Its timeline, the third part, is the second.
    expect(after.split(".")[2]).toBe("2");
    await until(async () => (await sees(next, 2)).by === "c", {
      what: "the other replica on the new timeline",
      timeoutMs: 30_000,
    });

    await cluster.primary.start();
    await using old = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector: postgres(cluster.primary.url()) }],
    });
    const misled = old.session({ bookmark: after });
    await expect(sees(misled, 2)).rejects.toMatchObject({ code: "UNAVAILABLE", executed: "no" });
    await expect(misled.query("insert into t values (3)")).rejects
      .toMatchObject({ code: "UNAVAILABLE", executed: "no" });
  });
});
