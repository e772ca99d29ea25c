/** Incidents of a server that is alive. The sleeps are their schedules. */

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { startProxy } from "../../support/cluster/mod.ts";
import type { Client } from "./clients.ts";
import type { Run, Work } from "./run.ts";

export interface Incident {
  readonly title: string;
  readonly replicas?: number;
  play(run: Run): Promise<void>;
}

export const INCIDENTS: Readonly<Record<string, Incident>> = {
  "overload": { title: "Three times the pool's capacity, for 2 minutes", play: overload },
  "slow-logins": { title: "Logins take 3 s", play: slowLogins },
  "killed-read": { title: "A read is killed for memory", replicas: 2, play: killedRead },
  "full-server": { title: "The server is full for 15 s", play: fullServer },
  "quiet-clients": { title: "300 quiet clients, 100 connections", play: quietClients },
  "sequelize": { title: "One timeout under Sequelize", play: sequelizeTimeout },
  "stall": { title: "The server stalls for 3 s, then for 5 s", play: stall },
  "lock": { title: "A migration locks a table for 40 s", play: migrationLock },
  "slow-queries": { title: "A storm of slow queries, for 30 s", play: slowQueries },
};

/** In turn: a write to a table, a read of it, and two reads of another table. */
function mixed(client: Client): Work {
  return (insert, index) =>
    index % 4 === 0
      ? client.write(insert())
      : client.read(`select count(*) from ${index % 4 === 1 ? "orders" : "products"}`);
}

/** Ten connections run ten of these transactions a second. */
async function overload(run: Run): Promise<void> {
  const client = run.connect();
  const work: Work = (insert) =>
    client.transaction((query) => query(`${insert()} from pg_sleep(1)`));
  await run.traffic(30, 120, work, 1_000);
  run.causeEnded();
  await run.traffic(5, 20, work, 1_000);
}

/** The client's only connection is busy with a long read when logins become slow. */
async function slowLogins(run: Run): Promise<void> {
  const { primary } = run.cluster;
  const proxy = await startProxy(primary.port);
  const client = run.connect([proxy.via(primary.url())]);
  await run.traffic(1, 15, mixed(client));
  await proxy.behave({ kind: "lateConnect", ms: 3_000 }, "new");
  void run.call(() => client.read("select (select count(*) from orders), pg_sleep(4)"), 4_000);
  await sleep(5_000);
  await run.traffic(10, 15, mixed(client));
  await proxy.behave({ kind: "pass" }, "new");
  run.causeEnded();
  await run.traffic(10, 10, mixed(client));
}

/** SIGKILL stands in for the kernel: it ends each backend that has run the report for a second. */
async function killedRead(run: Run): Promise<void> {
  const client = run.connect();
  const traffic = run.traffic(10, 30, mixed(client));
  await sleep(3_000);
  const report = run.call(() =>
    client.read("select (select 1 from orders as big limit 1), pg_sleep(15)")
  );
  const victims = `select pid from pg_stat_activity
    where state = 'active' and query like '%as big%' and now() - query_start > '1 s' and usename = $1`;
  while (await Promise.race([report, sleep(250, "runs")]) === "runs") {
    for (const node of run.cluster.nodes) {
      const rows = await node.query<{ pid: number }>(victims, [run.cluster.user]).catch(() => []);
      for (const { pid } of rows) process.kill(pid, "SIGKILL");
    }
  }
  run.causeEnded();
  await traffic;
}

/** Another application has taken every connection that an ordinary role may have. */
async function fullServer(run: Run): Promise<void> {
  const { primary } = run.cluster;
  await primary.query("create role other login");
  const connectionString = Object.assign(new URL(primary.url()), { username: "other" }).href;
  const others = new pg.Pool({ connectionString, max: 100 });
  const held: pg.PoolClient[] = [];
  while (await others.connect().then((one) => held.push(one), () => 0) > 0);
  const work = mixed(run.connect());
  await run.traffic(4, 15, work);
  await Promise.all(held.map((one) => (one as unknown as pg.Client).end()));
  run.causeEnded();
  await run.traffic(4, 10, work);
}

/** Each makes a call a minute. Each has its own port, because one process with one URL would look like a hot reload. */
async function quietClients(run: Run): Promise<void> {
  const { primary } = run.cluster;
  const clients: Client[] = [];
  const work: Work = async (insert, index) => {
    const client = clients[index % 300] ??= run.connect([
      (await startProxy(primary.port)).via(primary.url()),
    ]);
    await mixed(client)(insert, index);
  };
  await run.traffic(5, 120, work);
  run.causeEnded();
  await run.traffic(5, 5, work);
}

/** With `pg` the server ends the slow statement; with holdfast the session does. Sequelize's pool has five connections. */
async function sequelizeTimeout(run: Run): Promise<void> {
  const client = run.connect();
  const orm = client.sequelize();
  const burst = (length: number, text: string): Promise<unknown> =>
    Promise.all(Array.from({ length }, () => run.call(() => orm.query(text))));
  await burst(5, "select pg_sleep(0.5)");
  const text = "set local statement_timeout = 2500; select pg_sleep(9)";
  const slow = (): Promise<unknown> =>
    orm.transaction((transaction) => orm.query(text, { transaction }));
  void run.call(() => client.request(1_500, slow));
  await sleep(500);
  await Promise.all([burst(4, "select pg_sleep(3)"), burst(30, "select 1")]);
  run.causeEnded();
  await run.traffic(5, 2, () => orm.query("select 1"));
}

/** Five transactions are open at any time. */
async function stall(run: Run): Promise<void> {
  const { primary } = run.cluster;
  const client = run.connect();
  const work: Work = (insert) =>
    client.transaction(async (query) => {
      await query("select count(*) from products");
      await sleep(1_000);
      await query(insert());
    });
  const traffic = Promise.all([run.traffic(5, 36, work, 1_000), run.traffic(4, 38, mixed(client))]);
  for (const ms of [3_000, 5_000]) {
    await sleep(7_000);
    primary.freeze();
    await sleep(ms);
    primary.thaw();
  }
  run.causeEnded();
  await traffic;
}

/** The run lasts three times as long as the lock. */
async function migrationLock(run: Run): Promise<void> {
  const traffic = run.traffic(20, 120, mixed(run.connect()));
  await sleep(40_000);
  const migration = "do $$ begin lock table orders; perform pg_sleep(40); end $$";
  await run.cluster.primary.query(migration, [], { timeoutMs: 60_000 });
  run.causeEnded();
  await traffic;
}

/** A known text loses its plan and takes 2 s, so that it alone would need twice the pool. */
async function slowQueries(run: Run): Promise<void> {
  const { primary } = run.cluster;
  await primary.query("create table cost as select 0 as seconds");
  const client = run.connect();
  const traffic = Promise.all([
    run.traffic(20, 90, mixed(client)),
    run.traffic(10, 90, () => client.read("select pg_sleep(seconds) from cost")),
  ]);
  await sleep(30_000);
  await primary.query("update cost set seconds = 2");
  await sleep(30_000);
  await primary.query("update cost set seconds = 0");
  run.causeEnded();
  await traffic;
}
