/** The advisory lock with which a pooler's mode is detected, when another client is faster. */

import { expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createWebClock } from "../../../adapters/shared/runtimes/web-clock.ts";
import { lendingOf } from "../../../src/health/detect-pooler.ts";
import type { Connection } from "../../../src/ports/connector.ts";
import { startCluster, startPooler, whyNoCluster, whyNoPooler } from "../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const LIMIT = { timeoutMs: 10_000 };
const PLAIN = { prepare: false };

test.skipIf(missing)(
  `pooler mode detection leaves no advisory lock behind ${missing ?? ""}`,
  async () => {
    await using cluster = await startCluster({ replicas: 0 });
    await using pooler = await startPooler(cluster, { mode: "transaction" });
    const real = postgres(pooler.url());
    const [own, stranger] = [await real.connect(LIMIT), await real.connect(LIMIT)];
    // PgBouncer lends the session that was used last. The stranger has it while the second connection begins.
    const connect = async (): Promise<Connection> => {
      const guest = await real.connect(LIMIT);
      const run = guest.run.bind(guest);
      guest.run = async (text, params, options) => {
        if (text === "begin") await stranger.run("begin", [], PLAIN);
        const answer = await run<never>(text, params, options);
        if (text === "begin") await stranger.run("commit", [], PLAIN);
        return answer;
      };
      return guest;
    };
    const runtime = { clock: createWebClock() };
    const scope = {
      runtime,
      cancels: new Set(),
      client: {
        settings: { probe: LIMIT, pool: { connectTimeoutMs: 10_000 } },
        runtime,
      },
    };
    const endpoint = { connector: { ...real, connect }, member: { endpoint: {} } };
    expect(await lendingOf(scope as never, endpoint as never, own)).toBe("lent");
    const locks = await cluster.primary.query(
      "select mode from pg_locks where locktype = 'advisory'",
    );
    await Promise.all([own.close(), stranger.close()]);
    expect(locks).toEqual([]);
  },
);
