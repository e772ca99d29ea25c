/** Under load the server sends the answers of a pipeline together. Each statement keeps its own transaction and outcome. */

import { describe, expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { COALESCING_PROBATION, LATE_MS } from "../../../../src/pool/pipelining/rules/coalescing.ts";
import { whyNoCluster, whyNoPooler } from "../../../support/cluster/mod.ts";
import { type Client, COUNTED_WRITE, READ, Server } from "./stage.ts";

const WAYS = whyNoPooler() === undefined ? ["direct", "PgBouncer"] : ["direct"];
const HANGING = ["pass", "pass", "hang", "pass"];
const SEEN =
  `select current_user::text as role, coalesce(current_setting('app.tenant', true), '') as tenant,
  (select virtualxid from pg_locks where pid = pg_backend_pid() and locktype = 'virtualxid') as transaction`;

describe.skipIf(whyNoCluster() !== undefined).each(WAYS)("coalesced responses: %s", (way) => {
  const server = new Server(way === "PgBouncer");

  async function underLoad(max = 5): Promise<Client> {
    const client = await server.client({ max });
    await client.warm(COUNTED_WRITE, [0, "pass"]);
    await client.warm(SEEN, []);
    client.occupy();
    await Promise.all(
      Array.from({ length: COALESCING_PROBATION + 10 }, () => client.db.query(READ, [0, "pass"])),
    );
    await client.idle();
    return client;
  }

  /** Sends one pipeline. Each call resolves to its id or its error. */
  function send(client: Client, text: string, actions: string[], timeoutMs = 30_000) {
    const answered: number[] = [];
    client.occupy();
    const calls = actions.map((action, i) =>
      client.db.query(text, [i + 1, action], { timeoutMs })
        .then(({ rows, rowsAffected }) => rows[0]?.["id"] ?? rowsAffected, (error) => error)
        .finally(() => answered.push(i + 1))
    );
    client.occupy();
    return { calls, answered };
  }

  /** With the clock at rest, only answers that are not coalesced can come before that of the read that hangs. */
  async function answersBeforeHanging(client: Client): Promise<unknown[]> {
    await server.admin.query("select pg_advisory_lock(1)");
    const { calls } = send(client, READ, HANGING);
    return await Promise.all(calls.slice(0, 2));
  }

  test("reads before and behind a slow read are resent, and coalescing stops", async () => {
    await using client = await underLoad();
    const { calls, answered } = send(client, READ, HANGING);
    await server.hanging(1);
    await client.db.query("show timezone");
    expect(answered).toEqual([]);
    expect(await client.settle(Promise.all(calls.toSpliced(2, 1)))).toEqual([1, 2, 4]);
    await client.clock.advance(200);
    await server.unlock();
    expect(await calls[2]).toBe(3);
    await client.idle();
    expect(client.pool.closed).toEqual({});
    expect(await answersBeforeHanging(client)).toEqual([1, 2]);
  });

  test("late responses pause coalescing even without a stall", async () => {
    await using client = await underLoad();
    const { calls, answered } = send(client, READ, HANGING);
    await server.hanging(1);
    // Any other statement under way would be late too, which counts as jitter of the network.
    await expect.poll(() => client.pool.idle, { timeout: 30_000 }).toBe(client.pool.limit - 1);
    await client.clock.advance(2 * LATE_MS);
    expect(answered).toEqual([]);
    await server.unlock();
    expect(await Promise.all(calls)).toEqual([1, 2, 3, 4]);
    await client.idle();
    expect(await answersBeforeHanging(client)).toEqual([1, 2]);
  });

  test("both copies of a slow read are cancelled at its deadline", async () => {
    await using client = await underLoad();
    const { calls } = send(client, READ, HANGING, 1_000);
    await client.settle(Promise.all([server.hanging(2), ...calls.toSpliced(2, 1)]));
    await client.clock.advance(1_000);
    expect(await Promise.all(calls)).toMatchObject([1, 2, { name: "DeadlineError" }, 4]);
    await client.settle(server.hanging(0));
  });

  test("an aborted call costs other reads no attempt, even in a full pool", async () => {
    await using client = await underLoad();
    const abort = new AbortController();
    for (let n = 0; n < 4; n++) client.block();
    client.occupy();
    const first = client.db.query(READ, [1, "pass"]);
    client.db.query(READ, [2, "hang"], { signal: abort.signal }).catch(() => {});
    await server.hanging(1);
    abort.abort();
    expect(await client.settle(first)).toMatchObject({ rows: [{ id: 1 }], attempts: 1 });
  });

  test("a pool of four coalesces nothing", async () => {
    await using client = await underLoad(4);
    expect(await answersBeforeHanging(client)).toEqual([1, 2]);
  });

  test("each read has its own transaction, role and settings", async () => {
    await using client = await underLoad();
    const tenant = client.db.session({
      role: "pg_database_owner",
      settings: { "app.tenant": "a" },
    });
    client.occupy();
    const results = await Promise.all(
      [tenant, client.db, tenant, client.db].map((db) => db.query(SEEN)),
    );
    const rows = results.map((result) => result.rows[0]!);
    const pair = [{ role: "pg_database_owner", tenant: "a" }, {
      role: server.cluster.user,
      tenant: "",
    }];
    expect(rows).toMatchObject([...pair, ...pair]);
    expect(new Set(rows.map((row) => row["transaction"])).size).toBe(4);
  });

  test("a failed write rolls back no other write, and coalescing stops", async () => {
    {
      await using client = await underLoad();
      const { calls } = send(client, COUNTED_WRITE, ["pass", "pass", "fail", "pass"]);
      expect(await Promise.all(calls)).toMatchObject([1, 2, { sqlState: "P0001" }, 4]);
      await client.idle();
      expect(await answersBeforeHanging(client)).toEqual([1, 2]);
    }
    expect(await server.written()).toEqual([1, 2, 4]);
  });

  test("a write whose trigger deallocates all statements is committed once", async () => {
    await server.admin.query(`create function forget() returns trigger language plpgsql as $$
        begin execute 'deallocate all'; return null; end $$;
      create trigger forget after insert on written for each row when (new.id = 2) execute function forget()`);
    onTestFinished(async () => void await server.admin.query("drop function forget cascade"));
    {
      await using client = await underLoad();
      const { calls } = send(client, COUNTED_WRITE, ["pass", "pass", "pass"]);
      expect(await Promise.all(calls)).toEqual([1, 2, 3]);
    }
    expect(await server.written()).toEqual([1, 2, 3]);
  });

  test.each(["cancel", "terminate", "cut", "deadline"])(
    "writes, %s: each reported outcome is true, and no write runs twice",
    async (end) => {
      let outcomes;
      {
        await using client = await underLoad();
        const { calls } = send(client, COUNTED_WRITE, HANGING, 5_000);
        const [pid] = await server.hanging(1);
        if (end === "cut") await server.proxy.resetOpen();
        else if (end === "deadline") await client.clock.advance(5_000);
        else await server.admin.query(`select pg_${end}_backend(${pid})`);
        if (end === "cancel" || end === "deadline") await client.settle(server.hanging(0));
        await server.unlock();
        outcomes = await client.settle(Promise.all(calls));
      }
      const written = await server.written();
      expect(written).toEqual([...new Set([1, 2, ...written])]);
      const unknown = { name: "AmbiguousWriteError", executed: "unknown" };
      const isLost = end === "cut" || end === "deadline";
      expect(outcomes.toSpliced(2, 1)).toMatchObject(
        isLost ? [unknown, unknown, unknown] : [1, 2, 4],
      );
      for (const [i, outcome] of outcomes.entries()) {
        if (outcome.executed !== "unknown") expect(written.includes(i + 1)).toBe(outcome === i + 1);
      }
    },
  );
});

describe.skipIf(whyNoCluster() !== undefined)("a pipeline with two shared Syncs", () => {
  const server = new Server();

  async function send(texts: string[], settings = "") {
    const connection = await postgres(server.cluster.primary.url()).connect({ timeoutMs: 10_000 });
    if (settings !== "") await connection.run(settings, [], { prepare: false });
    const receivers = texts.map((text, i) => {
      let resolve!: (outcome: unknown) => void;
      const outcome = new Promise((settle) => resolve = settle);
      const receiver = {
        outcome,
        resolve,
        reject: resolve,
        expectsMore: true,
        coalesces: i % 2 === 1,
        isCoalesced: false,
      };
      expect(connection.runPipelined!(text, [], { prepare: true, safety: "read" }, receiver)).toBe(
        true,
      );
      return receiver;
    });
    const outcomes = Promise.all(
      receivers.map(({ outcome }) => outcome),
    );
    return { connection, receivers, outcomes, [Symbol.dispose]: () => connection.destroy() };
  }

  test("a failure before the first Sync leaves the statements behind it alone", async () => {
    using sent = await send(["select 1 / 0", "select 2 as n", "select 3 as n", "select 4 as n"]);
    expect(await sent.outcomes).toMatchObject([{ code: "22012" }, { code: "NOT_RUN" }, {
      rows: [{ n: 3 }],
    }, { rows: [{ n: 4 }] }]);
  });

  test("the statements behind the first Sync are cancelled too", async () => {
    await server.admin.query("select pg_advisory_lock(1)");
    using sent = await send([1, 2, 3, 4].map((id) => `select act(${id}, 'hang')`));
    const [pid] = await server.hanging(1);
    sent.connection.destroy();
    await expect.poll(
      async () =>
        (await server.admin.query(`select from pg_stat_activity where pid = ${pid}`)).rowCount,
      { timeout: 10_000 },
    ).toBe(0);
  });

  test("a timestamp is rejected, not misread, after another call changes DateStyle and TimeZone", async () => {
    await server.admin.query(`create function german() returns void language sql as
      'set datestyle = German; set timezone = "Europe/Berlin"'`);
    using sent = await send(
      ["select german()", "select timestamptz '2026-01-01 09:00Z' as at"],
      "set timezone = UTC",
    );
    expect((await sent.outcomes)[1]).toMatchObject({
      message: expect.stringContaining("offset of CET"),
    });
  });

  test.each([["ISO", true], ["SQL", false]])("DateStyle %s: coalesced is %s", async (style, is) => {
    using sent = await send(["select 1", "select 2"], `set datestyle = ${style}`);
    await sent.outcomes;
    expect(sent.receivers[1]!.isCoalesced).toBe(is);
  });
});
