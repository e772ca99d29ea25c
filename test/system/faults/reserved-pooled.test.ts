import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const LOCK = "select pg_try_advisory_lock(7) as mine";

describe.skipIf(missing)(`a reserved connection through PgBouncer ${missing ?? ""}`, () => {
  let cluster: Cluster;
  const open: Holdfast[] = [];
  const holdfast = (options: HoldfastOptions): Holdfast => {
    const db = createHoldfast({ alerts: false, closeTimeoutMs: 1_000, ...options });
    open.push(db);
    return db;
  };
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterEach(async () => {
    await Promise.all(open.splice(0).map((db) => db.close()));
  });
  afterAll(async () => {
    await cluster?.stop();
  });

  test(
    "keeps a SET in session mode and rejects it in transaction mode",
    async () => {
      const set = "set application_name to 'mine'";
      const ask = "select current_setting('application_name') as name";
      for (const mode of ["session", "transaction"] as const) {
        await using pooler = await startPooler(cluster, { mode });
        const db = holdfast({ endpoints: [{ id: "pooled", connector: postgres(pooler.url()) }] });
        await using connection = await db.reserve();
        if (mode === "session") {
          await connection.query(set);
          expect((await connection.query(ask)).rows).toEqual([{ name: "mine" }]);
        } else {
          const error = await connection.query(set).catch((refused: unknown) => refused);
          expect(error).toMatchObject({ code: "USAGE", executed: "no", endpoint: "pooled" });
          // To reserve a connection is what the caller has done already.
          expect((error as Error).message).not.toContain("db.reserve()");
          await connection.query("begin");
          await expect(connection.query(set)).rejects.toMatchObject({ code: "USAGE" });
          await connection.query("set local application_name to 'mine'");
          expect((await connection.query(ask)).rows).toEqual([{ name: "mine" }]);
          await connection.query("rollback");
        }
        await db.close();
      }
    },
  );

  test(
    "detects session and transaction mode correctly on a busy pooler",
    async () => {
      const set = "set work_mem to '5MB'";
      for (const mode of ["transaction", "session"] as const) {
        await using pooler = await startPooler(cluster, {
          mode,
          size: mode === "session" ? 20 : 6,
        });
        const pooled = () => {
          return holdfast({ endpoints: [{ id: "pooled", connector: postgres(pooler.url()) }] });
        };
        const busy = pooled();
        let isOver = false;
        const others = Array.from({ length: 10 }, async () => {
          while (!isOver) await busy.query("select pg_sleep(0.002)");
        });
        const answers = new Set<unknown>();
        for (let process = 0; process < 10; process++) {
          const db = pooled();
          const answer = db.reserve((connection) => connection.query(set));
          answers.add(await answer.then(({ command }) => command, ({ code }) => code));
          await db.close();
        }
        isOver = true;
        await Promise.all(others);
        await busy.close();
        expect([...answers]).toEqual([mode === "session" ? "SET" : "USAGE"]);
      }
    },
  );

  test(
    "rejects session state if the mode is undetectable, unless pooler: session is declared",
    async () => {
      // The reserved connection has the only session.
      await using pooler = await startPooler(cluster, { mode: "session", size: 1 });
      const endpoint = { id: "pooled", connector: postgres(pooler.url()) };
      const lock = (db: Holdfast) => db.reserve((connection) => connection.query(LOCK));
      const options = { probe: { intervalMs: 0, timeoutMs: 300 } };
      const unsure = holdfast({ ...options, endpoints: [endpoint] });
      await expect(lock(unsure)).rejects.toMatchObject({
        code: "USAGE",
        message: expect.stringContaining('pooler: "session"'),
      });
      await unsure.close();
      const told = holdfast({ ...options, endpoints: [{ ...endpoint, pooler: "session" }] });
      expect((await lock(told)).rows).toEqual([{ mine: true }]);
      expect(() => holdfast({ endpoints: [{ ...endpoint, pooler: "transaction" as never }] }))
        .toThrow("pooler");
    },
  );
});
