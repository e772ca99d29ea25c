import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Far below the deadline of 30 s, and far above what it takes. */
const SOON_MS = 15_000;

describe.skipIf(missing)(
  `a firewall silently drops all connections to a healthy server ${missing ?? ""}`,
  () => {
    let cluster: Cluster;
    let proxy: TcpProxy;
    let db: Holdfast;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0 });
      await cluster.primary.query("create table notes (body text)");
    });
    beforeEach(async () => {
      await cluster.primary.query("truncate notes");
      proxy = await startProxy(cluster.primary.port);
      const url = proxy.via(cluster.primary.url());
      db = createHoldfast({ endpoints: [{ id: "a", connector: postgres(url) }] });
      await Promise.all(Array.from({ length: 6 }, () => db.query("select pg_sleep(0.05)")));
    });
    afterEach(async () => {
      // What was held back arrives now, so that nobody waits for it.
      await proxy?.behave({ kind: "pass" });
      await db?.close();
      await proxy?.close();
    });
    afterAll(() => cluster?.stop());

    const forget = (): Promise<void> => proxy.behave({ kind: "blackHole" }, "existing");

    async function notes(): Promise<number> {
      const [row] = await cluster.primary.query("select count(*) as n from notes");
      return Number(row?.["n"]);
    }

    test("reads are retried on new connections", async () => {
      await forget();
      const startedAt = performance.now();
      const reads = Array.from({ length: 6 }, () => db.query("select 1 as one"));
      for (const { rows } of await Promise.all(reads)) expect(rows).toEqual([{ one: 1 }]);
      expect(performance.now() - startedAt).toBeLessThan(SOON_MS);
      expect(db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
    });

    test("a write with an idempotency key is retried, and a plain write waits for the network", async () => {
      await db.tokens.prepare();
      const add = "insert into notes select 'a' from pg_sleep(0.5)";
      const plain = db.execute(add);
      const keyed = db.execute(add, [], { idempotencyKey: "note:1" });
      while ((await working()) < 2);
      await forget();
      expect(await keyed).toMatchObject({ rowsAffected: 1 });
      await proxy.behave({ kind: "pass" });
      expect(await plain).toMatchObject({ rowsAffected: 1, attempts: 1 });
      expect(await notes()).toBe(2);
    });

    test("a statement that is slow or waits for a lock is not aborted", async () => {
      const slow = db.query("select pg_sleep(4)");
      const waiting = db.transaction(async (tx) => {
        await tx.query("lock table notes");
        const blocked = db.execute("insert into notes values ('b')");
        await tx.query("select pg_sleep(4)");
        return { blocked };
      });
      expect((await slow).attempts).toBe(1);
      expect((await (await waiting).blocked).attempts).toBe(1);
      expect(await notes()).toBe(1);
    });

    test("a server that denies pg_postmaster_start_time() is not treated as a pooler", async () => {
      const start = "execute on function pg_postmaster_start_time()";
      const url = cluster.primary.url();
      await cluster.primary.query(`revoke ${start} from public`);
      try {
        const connection = await postgres(url).connect({ timeoutMs: 10_000 });
        const { processId, backend } = connection;
        await connection.close();
        expect(processId).toBeGreaterThan(0);
        expect(backend).toBeUndefined();
      } finally {
        await cluster.primary.query(`grant ${start} to public`);
      }
    });

    async function working(): Promise<number> {
      const [row] = await cluster.primary.query(
        "select count(*) as n from pg_stat_activity where usename = $1 and wait_event = 'PgSleep'",
        [cluster.user],
      );
      return Number(row?.["n"]);
    }
  },
);
