/** The way to the primary leads elsewhere for a while, or its sessions refuse writes that it would take. */

import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../mod.ts";
import { connect as connectTo, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** An address that leads to one server after the other. Connections stay with the server they were opened to. */
class Address implements Disposable {
  port = 0;
  #target: number;
  readonly #lines = new Set<Socket>();
  readonly #server = createServer((near) => {
    const far = connect(this.#target, "127.0.0.1");
    for (const [one, other] of [[near, far], [far, near]] as const) {
      one.pipe(other);
      one.on("error", () => {});
      one.on("close", () => other.destroy());
    }
    this.#lines.add(near);
  });

  constructor(target: number) {
    this.#target = target;
  }

  async listen(): Promise<this> {
    this.#server.listen(0, "127.0.0.1");
    await once(this.#server, "listening");
    const at = this.#server.address();
    if (at !== null && typeof at === "object") this.port = at.port;
    return this;
  }

  lead(target: number): void {
    this.#target = target;
  }

  /** What a server does to its sessions when it is restarted. */
  cut(): void {
    for (const line of this.#lines) line.destroy();
    this.#lines.clear();
  }

  [Symbol.dispose](): void {
    this.cut();
    this.#server.close();
  }
}

describe.skipIf(missing)(`writes that are refused ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let primary: ClusterNode;
  let replica: ClusterNode;
  beforeEach(async () => {
    cluster = await startCluster({ replicas: 1 });
    const [first, second] = cluster.nodes;
    if (first === undefined || second === undefined) throw new Error("It takes two servers");
    [primary, replica] = [first, second];
    await primary.query("create table t (at timestamptz default now())");
    await cluster.waitCaughtUp();
  });
  afterEach(() => cluster?.stop());

  function open(
    urls: readonly string[],
    options: Partial<HoldfastOptions> = {},
  ): Holdfast {
    return createHoldfast({
      endpoints: urls.map((url, i) => ({
        id: `${i}`,
        role: i === 0 ? "primary" : "replica",
        connector: postgres(url),
      })),
      ...options,
    });
  }

  const write = async (db: Holdfast): Promise<string> =>
    (await db.query("insert into t default values")).servedBy;

  test("writes wait and succeed if the address points to a replica for two seconds", async () => {
    using address = await new Address(primary.port).listen();
    await using db = open([primary.url().replace(`:${primary.port}`, `:${address.port}`)]);
    await write(db);
    await db.discover();
    address.lead(replica.port);
    address.cut();
    await until(() => db.stats().endpoints[0]?.pool.size === 0, { what: "the lines to end" });
    const writes = Array.from({ length: 20 }, () => write(db));
    await sleep(2_000);
    address.lead(primary.port);
    expect(await Promise.all(writes)).toHaveLength(20);
    expect(await primary.query("select count(*)::int as n from t")).toEqual([{ n: 21 }]);
  });

  test("writes succeed even if the address moves before the first health checks end", async () => {
    using address = await new Address(primary.port).listen();
    const connector = () => postgres(primary.url().replace(`:${primary.port}`, `:${address.port}`));
    await using clients = new AsyncDisposableStack();
    const open = () =>
      clients.use(createHoldfast({ endpoints: [{ id: "writer", connector: connector() }] }));
    const all = Array.from({ length: 10 }, open);
    await Promise.all(all.map(write));
    address.lead(replica.port);
    address.cut();
    // A line may break under a statement that was just sent on it.
    const again = (db: Holdfast) =>
      db.query("insert into t default values", [], { idempotent: true });
    const writes = Promise.allSettled(all.map(again));
    await sleep(2_000);
    address.lead(primary.port);
    expect((await writes).filter(({ status }) => status === "rejected")).toEqual([]);
  });

  test("read-only sessions are replaced once their user may write again", async () => {
    await primary.query(`alter role ${cluster.user} set default_transaction_read_only = on`);
    await using db = open([primary.url()]);
    const busy = Array.from({ length: 5 }, () => write(db).catch(({ code }) => code));
    expect(new Set(await Promise.all(busy))).toEqual(new Set(["QUERY"]));
    await primary.query(`alter role ${cluster.user} reset default_transaction_read_only`);
    expect(await Promise.all(Array.from({ length: 20 }, () => write(db)))).toHaveLength(20);
    expect(db.stats().endpoints[0]?.pool.closed).toMatchObject({
      "only reads": expect.any(Number),
    });
  });

  async function setReadOnly(value: "on" | "off"): Promise<void> {
    await primary.query(`alter system set default_transaction_read_only = ${value}`);
    await primary.query("select pg_reload_conf()");
    const shown = "select current_setting('default_transaction_read_only') as value";
    await until(async () => (await primary.query(shown))[0]?.["value"] === value, { what: value });
  }

  test.for(["own driver", "postgres.js", "PgBouncer"])(
    "a lone replica serves all that reads: %s",
    async (way, { skip }) => {
      skip(way === "PgBouncer" && whyNoPooler() !== undefined);
      await using pooler = way === "PgBouncer"
        ? await startPooler(cluster, { mode: "transaction", node: replica })
        : undefined;
      const url = replica.url().replace(`:${replica.port}`, `:${pooler?.port ?? replica.port}`);
      await using db = connectTo(way === "postgres.js" ? postgresJs(url) : url);
      const session = db.session();
      for (let round = 0; round < 2; round++) {
        await session.transaction((tx) => tx.query("table t"));
        await session.query("table t");
        await session.batch(["table t"]);
        await session.reserve((connection) => connection.query("table t"));
        await expect(write(db)).rejects.toMatchObject({ code: "NO_ENDPOINT", executed: "no" });
      }
    },
  );

  test("a pg transaction reads in read-only mode, and waits at its first write", async () => {
    await using db = connectTo(primary.url());
    await write(db);
    await setReadOnly("on");
    const client = await new Pool(db).connect();
    for (const text of ["begin", "set local work_mem = '5MB'", "savepoint s", "select from t"]) {
      await client.query(text);
    }
    const written = client.query(
      "insert into t default values returning current_setting('work_mem') as size",
    );
    await until(() => db.stats().buffer.waiting === 1, { what: "the write to wait" });
    await setReadOnly("off");
    expect((await written).rows).toEqual([{ size: "5MB" }]);
    for (const text of ["rollback to s", "commit"]) await client.query(text);
    client.release();
    expect(await primary.query("select count(*)::int as n from t")).toEqual([{ n: 1 }]);
  });

  test.for([true, false])(
    "transactions outlast read-only mode, whatever precedes their write (mode known: %s)",
    async (isKnown) => {
      await primary.query("create function price() returns int language sql stable as 'select 1'");
      const LOCK = "select pg_advisory_xact_lock_shared(1)";
      const HELD = "select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()";
      const scripts = [
        ["set transaction isolation level serializable", "select 1"],
        ["select price()"],
        [LOCK],
        ["select from t", "show work_mem", LOCK],
        ["declare c cursor for select 1"],
        ["savepoint s", "select 1 / 0", "rollback to savepoint s"],
      ];
      await using db = connectTo(primary.url(), { pool: { max: 30 } });
      const pool = new Pool(db, { max: 30 });
      await pool.query("select from t");
      await Promise.all(Array.from({ length: 20 }, () => write(db)));
      await setReadOnly("on");
      if (isKnown) await db.transaction((tx) => tx.query("select from t"));
      const work = async (
        on: { query(text: string): Promise<{ rows: unknown[] }> },
        texts: string[],
      ) => {
        for (const text of texts) await on.query(text).catch(String);
        await on.query("insert into t default values");
        expect((await on.query(HELD)).rows).toHaveLength(Number(texts.includes(LOCK)));
      };
      const withPg = async (texts: string[]) => {
        const client = await pool.connect();
        await work(client, texts).then(() => client.query("commit")).finally(() =>
          client.release()
        );
      };
      const calls = [
        ...scripts.map((texts) => db.transaction((tx) => work(tx, texts))),
        ...scripts.map((texts) => withPg(["begin", ...texts])),
        db.transaction((tx) => work(tx, ["select from t"]), { isolation: "serializable" }),
        withPg(["begin isolation level repeatable read", "select from t"]),
        withPg(["begin; select price()"]),
      ];
      const waiting = until(() => db.stats().buffer.waiting === calls.length, {
        what: "all to wait",
      });
      await Promise.all([...calls, waiting.then(() => setReadOnly("off"))]);
      expect(await primary.query("select from t")).toHaveLength(20 + calls.length);
    },
  );

  test("in lasting read-only mode a failed transaction stays failed, and a function can read", async () => {
    await primary.query("create function price() returns int language sql stable as 'select 1'");
    await using db = connectTo(primary.url());
    await write(db);
    await setReadOnly("on");
    await expect(db.transaction(async (tx) => {
      await tx.query("select 1 / 0").catch(String);
      await tx.query("insert into t default values");
    })).rejects.toMatchObject({ sqlState: "25P02" });
    await using connection = await db.reserve({ timeoutMs: 8_000 });
    await connection.query("begin");
    expect((await connection.query("select price()")).rows).toEqual([{ price: 1 }]);
    expect(connection.transactionState).toBe("open");
  });

  test("another cluster gets a read-only primary's writes, unless it subscribes or is declared a replica", async () => {
    await using green = await startCluster({ replicas: 0 });
    await green.primary.query("create table t (at timestamptz)");
    await green.primary.query(
      `create subscription s connection 'host=127.0.0.1 port=${primary.port}' publication p with (connect = false, slot_name = none)`,
    );
    await setReadOnly("on");
    const urls = [primary.url(), green.primary.url()];
    await using listed = connectTo(urls, { buffer: { windowMs: 0 } });
    await expect(write(listed)).rejects.toMatchObject({ sqlState: "25006" });
    await green.primary.query("drop subscription s");
    await until(() => listed.discover().then(() => listed.stats().primary === "db2"), {
      what: "read-only mode to have lasted",
      timeoutMs: 25_000,
    });
    expect(await write(listed)).toBe("db2");
    await using declared = open(urls, { buffer: { windowMs: 0 } });
    await expect(write(declared)).rejects.toMatchObject({ sqlState: "25006" });
  });

  test("a manually promoted standby gets the next write while the old primary is read-only", async () => {
    const urls = cluster.nodes.map((node) => node.url());
    await using db = open(urls, { probe: { intervalMs: 3_600_000 } });
    expect(await write(db)).toBe("0");
    await db.discover();
    await primary.query("alter system set default_transaction_read_only = on");
    await primary.query("select pg_reload_conf()");
    await cluster.waitCaughtUp();
    await replica.promote();
    expect(await write(db)).toBe("1");
  });
});
