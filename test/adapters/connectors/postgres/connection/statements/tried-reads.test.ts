/** First runs of a read in an open transaction, whose parameter types the client compares afterwards. */

import { Socket } from "node:net";
import { Kysely, sql } from "kysely";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { HoldfastDialect } from "../../../../../../adapters/integrations/kysely/mod.ts";
import { MAX_AGE_MS } from "../../../../../../adapters/connectors/postgres/connection/limits.ts";
import { connect, postgres } from "../../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";
import { countRoundTrips } from "../../../../../system/workerd/round-trips.ts";

const CHECK = "pg_prepared_statement()";

/** What this process writes to its sockets during `work`. */
async function sentBy(work: () => Promise<unknown>): Promise<string> {
  let sent = "";
  const { write } = Socket.prototype as { write: (...args: unknown[]) => boolean };
  using spy = vi.spyOn(Socket.prototype, "write");
  spy.mockImplementation(function (this: Socket, ...args) {
    sent += String(args[0]);
    return write.apply(this, args);
  });
  await work();
  return sent;
}

describe.skipIf(whyNoCluster())("a read with unknown types in a transaction", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.migrate(
      "create domain document as jsonb; create type mood as enum ('a')",
    );
  });
  afterAll(() => cluster?.stop());

  let tables = 0;
  /** An open transaction that has inserted `literal` into a new table. */
  async function begin(type = "int", literal = "7") {
    const name = `t${++tables}`;
    await cluster.primary.query(`create table ${name} (v ${type})`);
    const trips = await countRoundTrips(cluster.primary.port);
    onTestFinished(() => trips[Symbol.asyncDispose]());
    const connection = await postgres(trips.via(cluster.primary.url())).renew()
      .connect({ timeoutMs: 10_000 });
    onTestFinished(() => connection.close());
    const run = async (text: string, ...params: unknown[]) => {
      const safety = text.startsWith("select") ? "read" : "write";
      return (await connection.run(text, params, { prepare: params.length > 0, safety })).rows;
    };
    await run(`begin; insert into ${name} values ('${literal}')`);
    trips.count = 0;
    return { name, connection, run, trips, select: `select from ${name} where v = $1` };
  }

  test("needs no check by the server, in Kysely and in transaction()", async () => {
    await using db = connect(cluster.primary.url());
    const kysely = new Kysely({ dialect: new HoldfastDialect(db) });
    const sent = await sentBy(async () => {
      await kysely.transaction().execute(async (tx) => {
        await sql`select 1 + ${1}`.execute(tx);
        await sql`select 2 + ${1}`.execute(tx);
      });
      await db.transaction(async (tx) => {
        await tx.query("select 3 + $1", [1]);
        await tx.query("select 4 + $1, upper($2)", [1, "a"]);
      });
    });
    expect(sent).toContain("select 4");
    expect(sent).not.toContain(CHECK);
  });

  test.each<[string, string, unknown]>([
    ["timestamptz", "epoch", 0],
    // As a text, PostgreSQL reads these digits as a day in 2024.
    ["timestamptz", new Date(20_240_101).toISOString(), 20_240_101],
    ["jsonb", '"seven"', "seven"],
    ["document", '"seven"', "seven"],
    ["mood", "a", "a"],
  ])("finds the %s %s", async (type, literal, value) => {
    const { run, name } = await begin(type, literal);
    expect(await run(`select from ${name} where v = $1::${type}`, value)).toHaveLength(1);
  });

  test("rejects a number for bytea, and leaves the transaction open", async () => {
    const { run, select, name } = await begin("bytea");
    await expect(run(select, 7)).rejects.toMatchObject({ origin: "client" });
    expect(await run(`select from ${name}`)).toHaveLength(1);
  });

  test("follows another process's migration once its description has aged", async () => {
    const { run, select, name } = await begin("text", "seven");
    for (let i = 0; i < 3; i++) await run(select, "seven");
    await run("commit");
    await cluster.primary.query(`alter table ${name} alter v type jsonb using to_jsonb(v)`);
    const later = Date.now() + MAX_AGE_MS;
    using _ = vi.spyOn(Date, "now").mockReturnValue(later);
    await run("begin");
    const sent = await sentBy(async () => expect(await run(select, "seven")).toHaveLength(1));
    expect(sent).not.toContain(CHECK);
  });

  test.each([["8", []], ["$1", [8]]])(
    "costs the next write of %s no round trip and no subtransaction",
    async (value, params) => {
      const { run, select, name, trips } = await begin();
      await run(select, 7);
      await run(`insert into ${name} values (${value})`, ...params);
      expect(trips.count).toBe(2);
      expect(await run(`select distinct xmin::text from ${name}`)).toHaveLength(1);
    },
  );

  test.each([
    ["select $1 from nowhere", "42P01"],
    ["select 1 / ($1 - 7)", "22012"],
    ["select pg_cancel_backend(pg_backend_pid()), pg_sleep($1)", "57014"],
  ])("frees the transaction's locks when %s fails", async (text, code) => {
    const { run, name, connection } = await begin();
    await expect(run(text, 7)).rejects.toMatchObject({ code });
    expect(connection.transactionState).toBe("failed");
    await cluster.primary.query(`do $$ begin lock ${name} nowait; end $$`);
  });

  test("leaves the caller's savepoint when it fails", async () => {
    const { run, select } = await begin();
    await run("savepoint own");
    await expect(run("select 1 / $1", 0)).rejects.toMatchObject({ code: "22012" });
    await run("rollback to own");
    expect(await run(select, 7)).toHaveLength(1);
  });

  test.each(["commit", "/** a */ commit", "abort"])(
    "leaves its savepoint for %s to end",
    async (text) => {
      const { run, select } = await begin();
      await run(select, 7);
      expect(await sentBy(() => run(text))).not.toMatch(/release/i);
    },
  );

  test("leaves no savepoint for a stream's next fetch", async () => {
    await using db = connect(cluster.primary.url());
    const sent = await sentBy(() =>
      db.transaction(async (tx) => {
        for await (const _ of tx.stream("select 1")) await tx.query("select 5 + $1", [1]);
      })
    );
    expect(sent).toContain(CHECK);
  });

  test("shares a round trip with the steps after it", async () => {
    const { connection, select, trips } = await begin();
    const options = { prepare: true, safety: "read" } as const;
    const steps = [1, 2, 3].map((n) => ({ text: `${select} + ${n}`, params: [1], options }));
    expect((await connection.runSteps?.(steps))?.answers).toHaveLength(3);
    expect(trips.count).toBe(1);
  });
});
