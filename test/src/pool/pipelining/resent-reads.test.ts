/** A `select` that writes through a view runs once, although reads are sent again. */

import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, findHoldfastError, type Holdfast } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Client, READ, Server } from "./stage.ts";

/** Takes an id, and what to do after the row is written. */
const THROUGH_VIEW = "select act($1, $2) as id from writing";
const OF_TENANT = "select act($1, $2) as id, current_setting('app.tenant', true) as tenant";
const TENANT = { settings: { "app.tenant": "t1" } };
const SCHEMA = `create table visit (id serial);
  create function visit() returns int language sql as $$ insert into visit default values returning id $$;
  create view writing as select visit()`;

describe.skipIf(whyNoCluster() !== undefined)("a resent read", () => {
  const server = new Server();
  beforeAll(async () => void await server.admin.query(SCHEMA));
  const clear = async () => void await server.admin.query("truncate visit");
  beforeEach(clear);
  const visits = async () => (await server.admin.query("select from visit")).rowCount;

  type Ask = (text: string, params: unknown[]) => Promise<{ rows: unknown[] }>;
  const WAYS: [string, (db: Holdfast) => Ask][] = [
    ["db.query", (db) => (text, params) => db.query(text, params)],
    ["holdfast/pg", (db) => {
      const pool = new Pool(db, { max: 20, allowExitOnIdle: true });
      return (text, params) => pool.query(text, params);
    }],
  ];

  /** Sends a read that hangs and three behind it in one pipeline, and lets that stall. */
  async function stall(client: Client, ask: Ask, text: string) {
    await client.warm(text, [0, "pass"]);
    await client.settle(Promise.all(Array.from({ length: 8 }, () => ask(READ, [0, "pass"]))));
    // holdfast/pg pipelines a read only after it has looked up its names.
    await client.settle(ask(text, [0, "pass"]));
    await client.settle(client.idle());
    await clear();
    const before = client.pool.pipelined ?? 0;
    // The only statement of a process is written at once.
    client.block();
    const slow = ask(READ, [1, "hang"]);
    const behind = [2, 3, 4].map((id) => ask(text, [id, "pass"]));
    await server.hanging(1);
    expect(client.pool.pipelined).toBe(before + 3);
    return { slow, behind: Promise.all(behind) };
  }

  test.each(WAYS)(
    "succeeds while the original waits behind a slow statement: %s",
    async (_, way) => {
      await using client = await server.client({ max: 3 });
      const { slow, behind } = await stall(client, way(client.db), READ);
      expect((await client.settle(behind)).map(({ rows }) => rows)).toEqual(
        [2, 3, 4].map((id) => [{ id }]),
      );
      await server.unlock();
      await slow;
    },
  );

  test.each(WAYS)(
    "is refused if it writes, and the original's result is used: %s",
    async (_, way) => {
      await using client = await server.client({ max: 3 });
      const { behind } = await stall(client, way(client.db), THROUGH_VIEW);
      await client.clock.advance(100);
      await until(() => client.pool.waiting === 0 && client.pool.idle === 1, {
        what: "the copies",
      });
      await server.unlock();
      expect((await behind).map(({ rows }) => rows)).toEqual([2, 3, 4].map((id) => [{ id }]));
      expect(await visits()).toBe(3);
    },
  );

  test("keeps its session's settings while the original waits", async () => {
    await using client = await server.client({ max: 3 });
    const session = client.db.session(TENANT);
    const { slow, behind } = await stall(client, (...call) => session.query(...call), OF_TENANT);
    expect((await client.settle(behind)).flatMap(({ rows }) => rows)).toEqual(
      [2, 3, 4].map((id) => ({ id, tenant: "t1" })),
    );
    await server.unlock();
    await slow;
  });

  const open = (ids: string[], more = {}) =>
    createHoldfast({
      endpoints: ids.map((id) => ({
        id,
        connector: postgres(server.proxy.via(server.cluster.primary.url())),
      })),
      classify: { readingFunctions: ["act"] },
      ...more,
    });

  test.each(
    [
      ...WAYS,
      ["db.execute", (db) => (text, params) => db.execute(text, params)],
      ["a script", (db) => () => db.query("select 1; select act(1, 'hang') from writing")],
      ["db.reserve", (db) => (text, params) => db.reserve((own) => own.query(text, params))],
    ] satisfies typeof WAYS,
  )("does not repeat a hidden write after a lost connection: %s", async (_, way) => {
    await using db = open(["a"]);
    await server.admin.query("select pg_advisory_lock(1)");
    const outcome = way(db)(THROUGH_VIEW, [1, "hang"]).catch((error) => error);
    await server.hanging(1);
    await server.proxy.resetOpen();
    const error = await outcome;
    await server.unlock();
    expect(findHoldfastError(error)).toMatchObject({
      code: "AMBIGUOUS_WRITE",
      executed: "unknown",
    });
    expect(await visits()).toBeLessThanOrEqual(1);
  });

  test("keeps its session's settings after a lost connection", async () => {
    await using db = open(["a"]);
    await server.admin.query("select pg_advisory_lock(1)");
    const result = db.session(TENANT).query(OF_TENANT, [1, "hang"]);
    await server.admin.query("select pg_terminate_backend($1, 30000)", await server.hanging(1));
    await server.unlock();
    expect(await result).toMatchObject({ rows: [{ id: 1, tenant: "t1" }], attempts: 2 });
  });

  test.each([
    ["select act($1, $2) as id", [1, "hang"]],
    ["select act(1, 'hang') as id", []],
    ["select 0; select act(1, 'hang') as id", []],
  ])("returns the result of %s after a lost connection", async (text, params) => {
    await using db = open(["a"]);
    await server.admin.query("select pg_advisory_lock(1)");
    const result = db.query(text, params, { raw: true });
    const [pid] = await server.hanging(1);
    await server.admin.query("select pg_terminate_backend($1, 30000)", [pid]);
    await server.unlock();
    expect(await result).toMatchObject({ rows: [["1"]], command: "SELECT", attempts: 2 });
    expect((await db.query("insert into visit default values")).rowsAffected).toBe(1);
  });
});
