/** Health checks on real servers that keep functions from the role, lack them or do not understand the question. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Connector, createHoldfast } from "../../../../../mod.ts";
import type { RoleReport } from "../../../../../src/model/role-report.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { startDouble } from "../../neon/double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const CONNECTORS = ["postgres", "postgres-js", "neon"] as const;
/** What is revoked in the database of that name. */
const REVOKED = {
  no_control: "^pg_control_",
  no_statistics: "^pg_stat_get_|^pg_get_replication_slots|^pg_show_all_settings|^pg_sleep$",
  no_wal: "^pg_(current_wal|last_|walfile)|^txid_",
  no_recovery: "^pg_is_in_recovery",
};
const RAISES =
  "returns pg_lsn language plpgsql as $$ begin raise 'Not here' using errcode = '0A000'; end $$";

describe.skipIf(missing)(`health checks ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let primary: ClusterNode;
  let replica: ClusterNode;
  const closing: (() => unknown)[] = [];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    [primary, replica] = cluster.nodes as [ClusterNode, ClusterNode];
    await primary.query("create role plain login; create role watcher login in role pg_monitor");
    await primary.query("create table t (n int); grant all on t to plain");
    for (const [database, pattern] of Object.entries(REVOKED)) {
      await primary.query(`create database ${database}`);
      const revoke = `create table t (n int); grant all on t to plain;
        do $$ declare one regprocedure; begin
          for one in select oid from pg_proc where proname ~ '${pattern}' loop
            execute format('revoke execute on function %s from public', one);
          end loop;
        end $$`;
      await primary.query(revoke, [], { database });
    }
    await primary.query(`create schema aurora; grant usage on schema aurora to public;
      create function aurora.pg_last_wal_receive_lsn() ${RAISES};
      create function aurora.pg_last_wal_replay_lsn() ${RAISES};
      create role on_aurora login; alter role on_aurora set search_path = aurora, pg_catalog`);
    await primary.query("create role logged login; alter role logged set log_statement = 'all'");
    await cluster.waitCaughtUp();
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    for (const close of closing.splice(0).toReversed()) await close();
  });
  afterAll(() => cluster?.stop());

  async function connectorTo(
    { port }: { readonly port: number },
    name: typeof CONNECTORS[number],
    { user = "plain", database = "postgres" } = {},
  ): Promise<Connector> {
    const url = `postgres://${user}@127.0.0.1:${port}/${database}`;
    if (name !== "neon") return name === "postgres" ? postgres(url) : postgresJs(url);
    const double = await startDouble(port);
    closing.push(() => double.close());
    return neon(double.options(user, "pw", database));
  }

  /** A full probe over a new connection. */
  async function check(connector: Connector): Promise<RoleReport & { writable: unknown }> {
    const connection = await connector.connect({ timeoutMs: 10_000 });
    try {
      const report = await connection.inspect(true);
      const writable = (await connection.rehearse?.(report))?.writable;
      await connection.measure?.(report);
      const { vitals: _vitals, measuringMs: _measuringMs, ...role } = report;
      return { ...role, writable };
    } finally {
      await connection.close();
    }
  }

  /** A server writes an error to its log before it sends it. */
  function errors(): readonly string[] {
    return cluster.nodes.flatMap((node) => node.tail(100_000).match(/ERROR: .*/g) ?? []).sort();
  }

  test.each(CONNECTORS)(
    "over %s are one statement each, also when privileges are looked up",
    async (name) => {
      for (const node of [primary, replica]) {
        const connector = await connectorTo(node, name, { user: "logged" });
        const connection = await connector.connect({ timeoutMs: 10_000 });
        closing.push(() => connection.close());
        const logged = (): number => node.tail(100_000).split(/LOG: +(?:statement|execute)/).length;
        for (const laterMs of [0, 0, 120_000]) {
          const later = Date.now() + laterMs;
          vi.spyOn(Date, "now").mockReturnValue(later);
          const before = logged();
          const known = await connection.inspect(true);
          expect(await connection.rehearse?.(known)).toEqual({ writable: node === primary });
          expect(await connection.measure?.(known)).toEqual({
            connectionsUsed: expect.any(Number),
            connectionsMax: expect.any(Number),
            position: expect.any(BigInt),
            lagMs: node === primary ? undefined : expect.any(Number),
          });
          expect(logged() - before).toBe(1);
          expect(await connection.inspect()).toMatchObject({ role: known.role });
          expect(logged() - before).toBe(2);
        }
      }
    },
  );

  test("come with the login, lag included", async () => {
    const connector = await connectorTo(replica, "postgres");
    const connection = await connector.connect({ timeoutMs: 10_000, asksRole: "full" });
    closing.push(() => connection.close());
    expect(connection.loginReport?.report)
      .toMatchObject({ role: "replica", writable: false, vitals: { lagMs: expect.any(Number) } });
  });

  /** A server in front of the node for which `word` is a syntax error. */
  async function without(word: RegExp, node: ClusterNode): Promise<{ readonly port: number }> {
    const server = createServer((client) => {
      const upstream = connect(node.port, "127.0.0.1");
      client.on("data", (bytes) => {
        const text = bytes.toString("latin1").replace(word, (found) => "]".repeat(found.length));
        upstream.write(text, "latin1");
      });
      upstream.pipe(client);
      client.on("error", () => {}).on("close", () => upstream.destroy());
      upstream.on("error", () => client.destroy());
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    closing.push(() => server.close());
    return server.address() as AddressInfo;
  }

  /** What a session reads after it has written a row. */
  async function readBack(main: Connector, copy: Connector): Promise<unknown> {
    await using db = createHoldfast({
      endpoints: [{ id: "copy", connector: copy }, { id: "main", connector: main }],
    });
    const states = (): string =>
      db.stats().endpoints.map((one) => `${one.role} ${one.health}`).join();
    await db.discover();
    await until(() => states() === "replica alive,primary alive", {
      what: "the roles",
      detail: states,
    });
    const session = db.session({ readPreference: "secondaryPreferred" });
    await session.query("delete from t");
    await session.transaction((tx) => tx.query("insert into t values (1)"));
    return (await session.query("select n from t")).rows;
  }

  describe.each(CONNECTORS)("over %s", (name) => {
    test.each([
      ...["plain", "watcher", "postgres"].map((user) => ({ user })),
      ...Object.keys(REVOKED).map((database) => ({ database })),
    ])("cause no error in the server log: %j", async (login) => {
      const before = errors();
      expect(await check(await connectorTo(primary, name, login)))
        .toMatchObject({ role: "primary", writable: true, server: expect.any(String) });
      expect(await check(await connectorTo(replica, name, login)))
        .toMatchObject({ role: "replica", writable: false, server: expect.any(String) });
      expect(errors()).toEqual(before);
    });

    test("call an unsupported function only on the first connection", async () => {
      const connector = await connectorTo(replica, name, { user: "on_aurora" });
      await check(connector);
      const before = errors();
      expect(await check(connector)).toMatchObject({ role: "replica", system: expect.any(String) });
      expect(errors()).toEqual(before);
    });

    test("a cluster without pg_is_in_recovery() serves sessions and transactions", async () => {
      const login = { database: "no_recovery" };
      const main = await connectorTo(primary, name, login);
      expect(await readBack(main, await connectorTo(replica, name, login))).toEqual([{ n: 1 }]);
    });

    test("a cluster that supports only SHOW serves sessions, and failed queries are not repeated", async () => {
      const word = /(?<=[ .(])(?:pg_\w+|current_setting)\(/g;
      const main = await connectorTo(await without(word, primary), name);
      const copy = await connectorTo(await without(word, replica), name);
      expect(await readBack(main, copy)).toEqual([{ n: 1 }]);
      for (const connector of [main, copy]) await check(connector);
      const before = errors();
      for (const connector of [main, copy]) await check(connector);
      expect(errors()).toEqual(before);
    });
  });

  test("use the role reported at login if even SHOW is unsupported", async ({ skip }) => {
    const reported = await replica.query("select from pg_settings where name = 'in_hot_standby'");
    skip(reported.length === 0, "PostgreSQL reports it from 14 on");
    const word = /(?<=[ .(])(?:pg_\w+|current_setting)\(|show /g;
    const connector = await connectorTo(await without(word, replica), "postgres");
    expect(await check(connector)).toMatchObject({ role: "replica" });
  });

  test("use the declared role if the server reports none", async () => {
    const port = await without(/(?<=[ .(])(?:pg_\w+|current_setting)\(|show /g, primary);
    await using db = createHoldfast({
      endpoints: [
        { id: "one", connector: await connectorTo(port, "neon") },
        { id: "two", role: "replica", connector: await connectorTo(port, "neon") },
      ],
    });
    await db.discover();
    expect(db.stats().endpoints).toMatchObject([{ role: "primary" }, { role: "replica" }]);
  });

  test("cause no error in the server log for a read-only user on a primary", async () => {
    await primary.query("create role reader login");
    await primary.query("alter role reader set default_transaction_read_only = on");
    const before = errors();
    expect(await check(await connectorTo(primary, "postgres", { user: "reader" })))
      .toMatchObject({ role: "primary", writable: false });
    expect(errors()).toEqual(before);
  });

  test("the first inspect() by an ordinary user takes one statement and is complete", async () => {
    for (const node of [primary, replica]) {
      const connector = await connectorTo(node, "postgres");
      const connection = await connector.connect({ timeoutMs: 10_000 });
      closing.push(() => connection.close());
      const run = vi.spyOn(connection, "run");
      const first = await connection.inspect();
      expect(run).toHaveBeenCalledTimes(1);
      const { system, server, ...rest } = await connection.inspect();
      expect(first).toMatchObject({ system, server });
      expect(Object.keys(first)).toEqual(expect.arrayContaining(Object.keys(rest)));
    }
  });

  test("a connector notices when a privilege is revoked and granted again", async () => {
    const connector = await connectorTo(primary, "postgres");
    expect(await check(connector)).toHaveProperty("system");
    await primary.query("revoke execute on function pg_control_system() from public");
    expect(await check(connector)).not.toHaveProperty("system");
    await primary.query("grant execute on function pg_control_system() to public");
    vi.spyOn(Date, "now").mockReturnValue(Date.now() + 60_000);
    await check(connector);
    expect(await check(connector)).toHaveProperty("system");
  });
});
