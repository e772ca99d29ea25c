/** What only real servers can show: the loser's backend stops working, and the drivers' silent steps are noticed. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { firstOf } from "../../../support/stage/hedge.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import {
  type Connector,
  createHoldfast,
  type Holdfast,
  type HoldfastEvent,
} from "../../../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`a hedged read on real replicas ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let slow: ClusterNode;
  let quick: ClusterNode;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2 });
    const [first, second] = cluster.replicas;
    if (first === undefined || second === undefined) throw new Error("No replicas");
    [slow, quick] = [first, second];
  });
  afterAll(() => cluster?.stop());

  /** Sleeps for longer than any test waits, but only on the slow replica. */
  const READ = "select case when current_setting('port')::int = $1::int " +
    "then pg_sleep(61)::text else 'quick' end as answer";

  async function active(node: ClusterNode): Promise<number> {
    const text = "select 1 from pg_stat_activity where query = $1 and state = 'active'";
    return (await node.query(text, [READ])).length;
  }

  /** The race is only decided when there is a loser at work. */
  function onceTheLoserRuns(real: Connector): Connector {
    const { name, dialect, transport, transactions } = real;
    return {
      name,
      dialect,
      transport,
      transactions,
      connect: async (options) => {
        await until(async () => await active(slow) > 0, { what: "the slow replica to begin" });
        return await real.connect(options);
      },
    };
  }

  const PORT = "select current_setting('port')::int as port";
  const CALLS = {
    query: async (db: Holdfast) => (await db.query(PORT)).rows,
    pg: async (db: Holdfast) => (await new Pool(db).query(PORT)).rows,
    transaction: async (db: Holdfast) =>
      (await db.transaction((tx) => tx.query(PORT), { readOnly: true })).rows,
    stream: async (db: Holdfast) => {
      const rows = [];
      for await (const row of db.stream(PORT)) rows.push(row);
      return rows;
    },
  };

  test.each(
    [
      ["query", "user", postgresJs],
      ["query", "as port", postgres],
      ["pg", "user", postgres],
      ["transaction", "pg_backend_pid", postgres],
      ["stream", "user", postgres],
    ] as const,
  )(
    "%s leaves a replica that is silent from the message with '%s' on",
    async (call, word, driver) => {
      const proxy = createServer((client) => {
        const server = connect(slow.port, "127.0.0.1");
        let isSilent = false;
        client.on("data", (bytes) => (isSilent ||= bytes.includes(word)) || server.write(bytes));
        server.on("error", () => {}).pipe(client);
        client.on("error", () => {}).on("close", () => server.destroy());
      }).listen(0, "127.0.0.1");
      using _ = { [Symbol.dispose]: () => void proxy.close() };
      await once(proxy, "listening");
      const url = Object.assign(new URL(slow.url()), {
        port: (proxy.address() as AddressInfo).port,
      });
      const events: HoldfastEvent[] = [];
      await using db = createHoldfast({
        endpoints: [
          { id: "primary", role: "primary", connector: driver(cluster.primary.url()) },
          { id: "silent", role: "replica", connector: driver(url.href) },
          { id: "quick", role: "replica", connector: driver(quick.url()) },
        ],
        readPreference: "secondary",
        balance: firstOf,
        probe: { intervalMs: 0, doubtAfterMs: 30_000 },
        observer: (event) => events.push(event),
      });
      expect(await CALLS[call](db)).toEqual([{ port: quick.port }]);
      expect(events).toContainEqual(expect.objectContaining({ type: "hedge", winner: "second" }));
    },
  );

  test("query() returns the fast replica's result and cancels the read on the slow replica", async () => {
    const events: HoldfastEvent[] = [];
    await using db = createHoldfast({
      endpoints: [
        { id: "primary", role: "primary", connector: postgres(cluster.primary.url()) },
        { id: "slow", role: "replica", connector: postgres(slow.url()) },
        { id: "quick", role: "replica", connector: onceTheLoserRuns(postgres(quick.url())) },
      ],
      readPreference: "secondary",
      balance: (candidates) => candidates[0] as (typeof candidates)[number], // never empty
      probe: { intervalMs: 0 },
      observer: (event) => events.push(event),
    });
    const { rows, servedBy, attempts } = await db.query<{ answer: string }>(READ, [slow.port], {
      hedge: { afterMs: 20 },
    });
    expect({ rows, servedBy, attempts }).toEqual({
      rows: [{ answer: "quick" }],
      servedBy: "quick",
      attempts: 2,
    });
    expect(events).toContainEqual(
      expect.objectContaining({ type: "connection", endpoint: "slow", because: "overtaken" }),
    );
    await until(async () => await active(slow) === 0, { what: "the loser's backend to stop" });
    const { pool, inFlight } = db.stats().endpoints[1] ?? {};
    expect({ inUse: pool?.inUse, waiting: pool?.waiting, inFlight })
      .toEqual({ inUse: 0, waiting: 0, inFlight: 0 });
    expect((await db.query("select 1 as one")).servedBy).toBe("slow");
  });
});
