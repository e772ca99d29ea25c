/** Statements that are not prepared share a pipeline, and each caller gets what it would get alone. */

import { setImmediate } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Connection, RunOptions } from "../../../../src/ports/connector.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { Server } from "./stage.ts";

const READ: RunOptions = { prepare: true, safety: "read" };
const TEN = Array.from({ length: 10 }, (_, n) => n);

describe.skipIf(whyNoCluster())("first runs in a pipeline", () => {
  const server = new Server();

  async function connect(): Promise<Connection & AsyncDisposable> {
    const connector = postgres(server.cluster.primary.url()).renew();
    const connection = await connector.connect({ timeoutMs: 10_000 });
    return Object.assign(connection, { [Symbol.asyncDispose]: () => connection.close() });
  }

  /** The first row or the error code of each, in the order in which the connection reports them. */
  function together(connection: Connection, ...all: [string, ...unknown[]][]): Promise<unknown[]> {
    return new Promise((done) => {
      const outcomes: unknown[] = [];
      const add = (outcome: unknown) =>
        void (outcomes.push(outcome) === all.length && done(outcomes));
      for (const [text, ...params] of all) {
        expect(
          connection.runPipelined?.(text, params, READ, {
            resolve: ({ rows }) => add(rows[0]),
            reject: ({ code }) => add(code),
            expectsMore: true,
          }),
        ).toBe(true);
      }
    });
  }

  test("a new statement is pipelined if the same statement with other literals was fast", async () => {
    await using client = await server.client({ max: 1 });
    const text = (n: number) =>
      `select ${n} + $1::int as n where 0 in (${"1, ".repeat(n)}0) /* ${n} */`;
    await client.warm(text(99), [1]);
    client.occupy();
    const results = await Promise.all(TEN.map((n) => client.db.query(text(n), [n])));
    expect(results.map(({ rows }) => rows)).toEqual(TEN.map((n) => [{ n: 2 * n }]));
    expect(client.pool.pipelined).toBe(9);
  });

  test("a parameter whose type was guessed wrongly is sent again", async () => {
    await server.admin.query("create table doc1 (v text); create table doc2 (v jsonb)");
    await using client = await server.client({ max: 2 });
    const text = (n: number) => `insert into doc${n} values ($1)`;
    await client.warm(text(1), ["a"]);
    client.occupy();
    const results = await Promise.all(TEN.map((n) => client.db.query(text(2 - n % 2), [`v${n}`])));
    expect(results.map(({ rowsAffected }) => rowsAffected)).toEqual(TEN.map(() => 1));
    expect(client.pool.pipelined).toBeGreaterThan(0);
    expect((await server.admin.query("select from doc2")).rowCount).toBe(5);
  });

  test("each statement has its own outcome, and only the last looks up unknown types", async () => {
    await server.admin.query("create type mood as enum ('ok')");
    await using connection = await connect();
    const moods: [string] = ["select array['ok'::mood] as v"];
    const outcomes = together(connection, moods, ["select 2 as v"], ["select 1 / 0"], [
      "select $1::jsonb",
      "no JSON",
    ], moods);
    expect(await outcomes).toEqual(["READ_AGAIN", { v: 2 }, "22012", "NOT_RUN", { v: ["ok"] }]);
  });

  test("a result with a new type does not wait for a statement that hangs", async () => {
    await server.admin.query(`create type colour as enum ('red');
      create table paint1 as select array['red'] as v; create table paint2 as select array['red'::colour] as v`);
    await using client = await server.client({ max: 2 });
    await client.warm("select v from paint1", []);
    client.occupy();
    const read = client.db.query("select v from paint2");
    client.db.query("select act($1, $2) as id", [1, "hang"]).catch(() => {});
    expect((await read).rows).toEqual([{ v: ["red"] }]);
    expect(client.pool.pipelined).toBe(1);
  });

  test("a new write that returns rows is not pipelined", async () => {
    await using connection = await connect();
    const receiver = { resolve() {}, reject() {}, expectsMore: true };
    expect(
      connection.runPipelined?.(
        "delete from written returning id",
        [],
        { prepare: true },
        receiver,
      ),
    ).toBe(false);
  });

  test("a caller behind a Parse that fails gets its own error", async () => {
    await using client = await server.client({ max: 1 });
    await server.admin.query("create table gone1 (); create table gone2 ()");
    await client.warm("select from gone1", []);
    await client.db.query("select from gone2");
    await server.admin.query("drop table gone2");
    client.occupy();
    const calls = TEN.map(() =>
      client.db.query("select from gone2").catch((error) => error.message)
    );
    expect(await Promise.all(calls)).toEqual(
      TEN.map(() => expect.stringContaining('"gone2" does not exist')),
    );
  });

  test("no statement is pipelined behind a statement that is being prepared again", async () => {
    await server.admin.query("create table altered as select 1 as a; select pg_advisory_lock(3)");
    await using connection = await connect();
    await using other = await connect();
    const text = "select * from altered where $1::jsonb is not null";
    for (let run = 0; run < 2; run++) await connection.run(text, [{}], READ);
    await server.admin.query("alter table altered add b int");
    // With another connection at work, a write waits for the end of the event loop's turn.
    const waiting = other.run("select pg_advisory_xact_lock(3)", [], READ);
    const state = { isOver: false, hasJoined: false };
    const outcomes = together(connection, [text, {}]).finally(() => state.isOver = true);
    const receiver = { resolve() {}, reject() {}, expectsMore: false };
    for (await setImmediate(); !state.isOver; await setImmediate()) {
      state.hasJoined ||=
        connection.runPipelined?.("select 2", [], { ...READ, protocol: "unnamed" }, receiver) ===
          true;
    }
    await server.unlock();
    await waiting;
    expect([await outcomes, state.hasJoined]).toEqual([[{ a: 1, b: null }], false]);
  });
});
