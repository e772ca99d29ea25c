/** `tx.afterCommit()` runs once for a commit, and `transaction()` works on everything that runs statements. */

import { connect as openSocket, createServer } from "node:net";
import { afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { copyFrom } from "../../../../adapters/integrations/copy/mod.ts";
import {
  findHoldfastError,
  type Holdfast,
  type Queryable,
  type Transaction,
} from "../../../../mod.ts";
import { startDouble } from "../../../adapters/connectors/planetscale/double.ts";
import { startMysql, whyNoMysql } from "../../../adapters/connectors/planetscale/mysql.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";

type Run = <T>(work: (tx: Transaction) => Promise<T>) => Promise<T>;

describe.skipIf(whyNoCluster())(`transactions ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  let sent: unknown[];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    return () => cluster.stop();
  });
  beforeEach(async () => {
    sent = [];
    db = connect(cluster.primary.url());
    await db.execute(`drop table if exists t, holdfast_token;
      create table t (id int unique deferrable initially deferred)`);
    await db.tokens.prepare();
  });
  afterEach(() => db.close());

  const stored = async (): Promise<unknown[]> =>
    (await cluster.primary.query("select id from t order by id")).map(({ id }) => id);
  /** A function of an application, which does not know whether a transaction is open. */
  const add = (on: Queryable, id: number, fails = false): Promise<void> =>
    on.transaction(async (tx) => {
      await tx.sql`insert into t values (${id})`;
      tx.afterCommit(() => sent.push(id));
      if (fails) throw new Error("refused");
    });

  describe.each<[string, Run]>([
    ["client", (work) => db.transaction(work)],
    ["session", (work) => db.session().transaction(work)],
    ["reserved connection", (work) => db.reserve((held) => held.transaction(work))],
  ])("on a %s", (_name, run) => {
    test("the functions run in their order after the commit, and are awaited", async () => {
      const value = await run(async (tx) => {
        tx.afterCommit(async () => sent.push(await stored()));
        await add(tx, 1);
        tx.afterCommit(() => sent.push("last"));
        expect(sent).toEqual([]);
        return "done";
      });
      expect([value, sent]).toEqual(["done", [[1], 1, "last"]]);
    });

    test.each<[string, (tx: Transaction) => unknown]>([
      ["an error of the function", () => Promise.reject(new Error("no"))],
      ["a statement whose error was caught", (tx) => tx.sql`select 1 / 0`.catch(() => {})],
      ["a commit that fails", (tx) => tx.sql`insert into t values (1)`],
      ["a commit by a statement", (tx) => tx.sql`commit`],
    ])("none runs after %s", async (_cause, fail) => {
      await expect(run((tx) => add(tx, 1).then(() => fail(tx)))).rejects.toBeInstanceOf(Error);
      expect([sent, await stored()]).toEqual([[], []]);
    });

    test("none runs of a savepoint that was rolled back, or of one inside it", async () => {
      await run(async (tx) => {
        await Promise.allSettled([add(tx, 1), add(tx, 2, true), add(tx, 3)]);
        await expect(tx.transaction(async (inner) => {
          await add(inner, 4);
          tx.afterCommit(() => sent.push("through the outer handle"));
          throw new Error("refused");
        })).rejects.toThrow("refused");
      });
      expect([sent, await stored()]).toEqual([[1, 3], [1, 3]]);
    });

    test("a function's error says that the transaction is committed, and the others run", async () => {
      const down = connect("postgres://app@127.0.0.1:1/none");
      await down.close();
      const error = await run(async (tx) => {
        tx.afterCommit(() => down.query("select 1"));
        await add(tx, 1);
      }).catch(findHoldfastError);
      expect(error).toMatchObject({
        code: "AFTER_COMMIT",
        executed: "yes",
        retryLater: false,
        cause: { code: "CLOSED" },
      });
      expect([sent, await stored()]).toEqual([[1], [1]]);
    });

    test("a handle is refused after its transaction", async () => {
      const tx = await run((own) => Promise.resolve(own));
      expect(() => tx.afterCommit(() => {})).toThrow(expect.objectContaining({ code: "CLOSED" }));
      await expect(tx.sql`insert into t values (1)`).rejects.toMatchObject({ code: "CLOSED" });
    });

    test("a promise in place of a function is refused", async () => {
      await expect(run(async (tx) => tx.afterCommit(Promise.resolve() as never)))
        .rejects.toMatchObject({ code: "USAGE" });
    });

    test("a savepoint takes no options", async () => {
      const keyed = { idempotencyKey: "a" };
      await expect(run((tx) => (tx as unknown as Holdfast).transaction(async () => 1, keyed)))
        .rejects.toMatchObject({ code: "OPTION" });
    });

    test("a COPY, a stream and a list that is returned belong to the transaction", async () => {
      const seen: unknown[] = [];
      await expect(run(async (tx) => {
        await copyFrom(tx, { table: "t", columns: ["id"] }, [[1], [2]]);
        for await (const { id } of tx.stream("select id from t")) {
          seen.push((await tx.sql`select ${id}::int * 10 as n`.one()).n);
        }
        return [tx.sql`insert into t values (3)`, tx.sql`select 1 / 0`];
      })).rejects.toMatchObject({ sqlState: "22012" });
      expect([seen, await stored()]).toEqual([[10, 20], []]);
    });
  });

  test("a function may query with a pool of one connection, as its tenant", async () => {
    await using one = connect(cluster.primary.url(), { pool: { max: 1 }, requireTenant: "app.id" });
    await one.withSession(() =>
      one.transaction(async (tx) => {
        await tx.sql`select 1`;
        tx.afterCommit(async () => sent.push(await one.sql`show app.id`.one()));
      }), { settings: { "app.id": "a" } });
    expect(sent).toEqual([{ "app.id": "a" }]);
  });

  test("only the attempt that is committed counts", async () => {
    let attempt = 0;
    await db.transaction(async (tx) => {
      await add(tx, ++attempt);
      if (attempt < 3) await tx.sql`do $$ begin raise serialization_failure; end $$`;
    }, { attempts: 3 });
    expect([sent, await stored()]).toEqual([[3], [3]]);
  });

  test.each<[string, (tx: Transaction) => Promise<unknown>]>([
    ["waits for its first statement", (tx) => tx.sql`insert into t values (1)`],
    ["catches its error", (tx) => tx.sql`insert into t values (1)`.catch(() => {})],
    ["has no statement", () => Promise.resolve()],
  ])("none runs for a replay of a function that %s", async (_how, work) => {
    for (const call of [1, 2]) {
      await db.transaction(async (tx) => {
        tx.afterCommit(() => sent.push(call));
        await work(tx);
      }, { idempotencyKey: "a" });
    }
    expect(sent).toEqual([1]);
  });

  describe("when the connection breaks at the first COMMIT", () => {
    /** A client whose connection is closed there, after `meanwhile`. With `arrives` the server has committed by then. */
    async function clientThatLoses(arrives: boolean, meanwhile?: () => unknown): Promise<Holdfast> {
      let isArmed = true;
      const proxy = createServer((client) => {
        const server = openSocket(cluster.primary.port, "127.0.0.1");
        for (const socket of [client, server]) socket.on("error", () => {});
        client.on("close", () => server.destroy());
        server.pipe(client);
        client.on("data", (bytes: Buffer) => void forward(bytes));
        async function forward(bytes: Buffer): Promise<void> {
          if (!isArmed || !bytes.includes("commit\0")) return void server.write(bytes);
          isArmed = false;
          server.unpipe(client);
          if (arrives) {
            server.write(bytes);
            await until(async () => (await stored()).length > 0, { what: "the commit" });
          }
          server.destroy();
          await meanwhile?.();
          client.destroy();
        }
      }).listen(0, "127.0.0.1");
      await new Promise((resolve) => proxy.once("listening", resolve));
      const url = new URL(cluster.primary.url());
      url.port = String((proxy.address() as { port: number }).port);
      const own = connect(url.href);
      onTestFinished(() => own.close().then(() => void proxy.close()));
      return own;
    }
    const work = (label: string) => async (tx: Transaction): Promise<void> => {
      const { id } = await tx.sql<{ id: number }>`insert into t values (1) returning id`.one();
      tx.afterCommit(() => sent.push(`${label} ${id}`));
    };

    test("none runs while the outcome is unknown", async () => {
      const own = await clientThatLoses(true);
      await expect(own.transaction(work("a"))).rejects.toMatchObject({ code: "AMBIGUOUS_WRITE" });
      expect(sent).toEqual([]);
    });

    describe.each([{ exactlyOnce: true }, { idempotencyKey: "a" }])("with %o", (options) => {
      test.each([true, false])("it runs once (the COMMIT arrives: %s)", async (arrives) => {
        await (await clientThatLoses(arrives)).transaction(work("a"), options);
        expect([sent, await stored()]).toEqual([["a 1"], [1]]);
      });
    });

    test("it does not run if another call has committed the key with the same result", async () => {
      const options = { idempotencyKey: "a" };
      const own = await clientThatLoses(false, () => db.transaction(work("other"), options));
      await own.transaction(work("first"), options);
      expect([sent, await stored()]).toEqual([["other 1"], [1]]);
    });
  });

  describe("on a reserved connection", () => {
    test("they run one after the other in its session", async () => {
      await using held = await db.reserve();
      await held.sql`create temporary table mine (id int)`;
      await add(held, 1);
      await expect(add(held, 2, true)).rejects.toThrow("refused");
      await held.transaction((tx) => tx.sql`insert into mine select id from t`);
      expect((await held.sql`select id from mine`).rows).toEqual([{ id: 1 }]);
      expect([sent, held.transactionState]).toEqual([[1], "idle"]);
    });

    test("a second one is refused while one is open, and leaves that alone", async () => {
      await using held = await db.reserve();
      const outcomes = await Promise.allSettled([add(held, 1), add(held, 2)]);
      expect(outcomes).toMatchObject([{ status: "fulfilled" }, { reason: { code: "USAGE" } }]);
      void held.sql`begin`;
      await expect(add(held, 3)).rejects.toMatchObject({ code: "USAGE" });
      expect([held.transactionState, await stored()]).toEqual(["open", [1]]);
    });

    test("other statements are refused meanwhile, because a rollback would undo them", async () => {
      await using held = await db.reserve();
      const outcomes = await Promise.allSettled([
        held.sql`insert into t values (1)`,
        add(held, 2, true),
        held.sql`insert into t values (3)`,
        held.stream("insert into t values (4) returning id").next(),
      ]);
      const refused = { reason: { code: "USAGE", executed: "no" } };
      expect(outcomes).toMatchObject([
        { status: "fulfilled" },
        { status: "rejected" },
        refused,
        refused,
      ]);
      await held.transaction(async (tx) =>
        tx.afterCommit(() => held.sql`insert into t values (5)`)
      );
      expect(await stored()).toEqual([1, 5]);
    });

    test("a lost connection commits nothing", async () => {
      await using held = await db.reserve();
      await expect(held.transaction(async (tx) => {
        await add(tx, 1);
        await db.sql`select pg_terminate_backend(${held.processId}, 10000)`;
        await held.closed;
      })).rejects.toMatchObject({ executed: "no" });
      expect([sent, await stored()]).toEqual([[], []]);
    });
  });
});

test.skipIf(whyNoMysql())(
  "on a reserved connection to MySQL, a schema change fails the rest",
  async () => {
    const pair = await startMysql();
    try {
      await using double = await startDouble(pair);
      await using db = connect(planetscale(double.url()));
      await using held = await db.reserve();
      const sent: number[] = [];
      const add = (id: number, before: string) =>
        held.transaction(async (tx) => {
          tx.afterCommit(() => sent.push(id));
          await tx.query(before);
          await tx.transaction((inner) => inner.sql`insert into t values (${id})`);
        });
      await held.query("create table t (id int)");
      await add(1, "select 1");
      await expect(add(2, "create table u (id int)")).rejects.toMatchObject({
        executed: "unknown",
      });
      expect([sent, (await held.query("select id from t")).rows]).toEqual([[1], [{ id: 1 }]]);
    } finally {
      await pair.stop();
    }
  },
  120_000,
);
