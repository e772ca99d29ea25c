/** What `holdfast/compat/postgres` tells of statements and connections, beside what postgres.js does. */

import { tracingChannel } from "node:diagnostics_channel";
import { inspect } from "node:util";
import version3 from "postgres";
import version4 from "postgres-4";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { TestServer, WAYS } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

async function descriptions(sql: Sql): Promise<unknown> {
  const all = await Promise.all([
    sql`insert into notes values (${1}, ${"one"}) returning id, length(text)`.describe(),
    sql`delete from notes where id = $1`.describe(),
    sql.unsafe("begin").describe(),
    sql.begin((tx) => tx`select * from notes where text = ${"one"}`.describe()),
  ]);
  return all.map(({ string, types, columns }) => [
    string,
    types,
    columns.map(({ name, type, table, number }) => ({ name, type, table, number })),
  ]);
}

describe.skipIf(whyNoCluster())("descriptions and callbacks", () => {
  const server = new TestServer(0), { named, open, openOn, stored, terminate } = server;

  test.each(WAYS)(
    "on %s, describe() gives what both versions give, and runs nothing",
    async (way) => {
      const sql = await openOn(way), own = await descriptions(sql);
      for (const driver of [version3, version4]) {
        const model = (driver as typeof version3)(server.url);
        onTestFinished(() => model.end());
        expect(own).toEqual(await descriptions(model as never));
      }
      expect((await failureOf(sql`select from absent`.describe())).code).toBe("42P01");
      expect(await stored()).toEqual([]);
    },
  );

  test("describe() sees the schema of its session", async () => {
    await server.cluster.primary.migrate("create schema ann; create table ann.notes (own text)");
    const session = server.client(server.url).session({ settings: { search_path: "ann" } });
    const { columns } = await open({}, session as never)`table notes`.describe();
    expect(columns.map(({ name }) => name)).toEqual(["own"]);
  });

  test("a result names its statement and the process that ran it", async () => {
    const sql = open(), ask = () => sql`select pg_backend_pid() as pid, ${1}::int, pg_sleep(0.01)`;
    for (const result of await Promise.all([ask(), ask(), ask()])) {
      expect(result.state.pid).toBe(result[0]?.["pid"]);
      expect(result.statement).toMatchObject({ types: [23], columns: result.columns });
    }
  });

  test("a statement shows its text and values when asked, and no password when it is logged", () => {
    const sql = open({ password: "secret" }), query = sql`select ${1}, ${sql`${"a"}`}`;
    expect([query.text, query.parameters]).toEqual(["select $1, $2", [1, "a"]]);
    expect(inspect([query, sql.batch([])], { depth: 9 })).not.toContain("secret");
  });

  test("sql.parameters and onparameter follow the server's reports", async () => {
    const zones: string[] = [];
    const sql = open({
      max: 1,
      connection: { TimeZone: "UTC" },
      onparameter: (name, value) => name === "TimeZone" && zones.push(value),
    });
    await sql`select 1`;
    expect(sql.parameters).toMatchObject({ application_name: "postgres.js", TimeZone: "UTC" });
    await sql`set timezone = 'Asia/Tokyo'`;
    expect([sql.parameters["TimeZone"], zones]).toEqual(["Asia/Tokyo", ["UTC", "Asia/Tokyo"]]);
  });

  test("onnotify gets the notifications of a session that listens", async () => {
    const { promise, resolve } = Promise.withResolvers();
    const sql = open({ max: 1, onnotify: (...given) => resolve(given) });
    await sql`listen news`;
    await open().notify("news", "hello");
    expect(await promise).toEqual(["news", "hello", expect.any(Number)]);
  });

  test("onclose is called once for each connection, and close() leaves the tag usable", async () => {
    const closed: number[] = [];
    const sql = open({ max: 1, ...named(), onclose: (id) => closed.push(id) });
    for (const [at, close] of [terminate, () => sql.close(), () => sql.end()].entries()) {
      await sql`select 1`;
      await sql`select 2`;
      await close();
      await until(() => closed.length === at + 1, { what: "onclose is called" });
    }
    expect(new Set(closed).size).toBe(3);
  });

  test("a subscription names its process, and reports the loss of that", async () => {
    const sql = open(), errors: unknown[] = [];
    const { state } = await sql.listen("news", () => {}, undefined, (error) => errors.push(error));
    const first = state.pid;
    await sql`select pg_terminate_backend(${first})`;
    await until(() => state.pid !== first, { what: "it listens again" });
    expect(errors).toMatchObject([{ code: "57P01" }]);
  });

  test("the tracing channels get what version 4 publishes on them", async () => {
    const seen: unknown[][] = [];
    for (const name of ["postgres:query", "postgres:transaction"]) {
      const note = (event: string) => (message: object) => {
        const { query, mode, database, command, count, outcome, error } = message as Record<
          string,
          never
        >;
        if (/^(?:begin|commit|rollback)/.test(query ?? "")) return;
        const ending = event === "asyncEnd" && [command, count, outcome, Object(error).code];
        seen.push([name, event, query ?? mode, database, ending]);
      };
      const handlers = { start: note("start"), error: note("error"), asyncEnd: note("asyncEnd") };
      tracingChannel(name).subscribe(handlers as never);
      onTestFinished(() => void tracingChannel(name).unsubscribe(handlers as never));
    }
    async function messagesOf(sql: Sql): Promise<unknown[]> {
      await sql.begin("read only", (tx) => tx`select ${1}::int`);
      await failureOf(sql.begin((tx) => tx`select 1 / 0`));
      await sql.end();
      return seen.splice(0);
    }
    const own = await messagesOf(open());
    expect(own).toHaveLength(10);
    expect(own).toEqual(await messagesOf(version4(server.url) as never));
  });

  test("await using ends the tag", async () => {
    const sql = open(named());
    {
      await using used = sql;
      await used`select 1`;
    }
    expect((await failureOf(sql`select 1`)).code).toBe("CONNECTION_ENDED");
  });
});
