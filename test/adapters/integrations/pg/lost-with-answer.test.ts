/** A session whose end arrives in the same chunk as a statement's answer is lost like an idle one. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import pg from "pg";
import { describe, expect, onTestFinished, test } from "vitest";
import * as holdfast from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground, valueOf } from "./ground.ts";

const SCHEMA = `
create function take(k int) returns bool language sql as $$ select pg_try_advisory_lock(k) $$;
create table login (tenant text default set_config('app.tenant', 'north', false));
create table note (n int)`;
const LAST = " /* last */";
const TERMINATE = "select pg_terminate_backend(pid) from pg_stat_activity where client_port = $1";

describe.skipIf(whyNoCluster() !== undefined)("a session that ends with an answer", () => {
  const at = ground(SCHEMA);

  /** The URL of a proxy that holds back the answer to a statement with `mark` until it has terminated the session. */
  async function proxyUrl(mark = LAST) {
    const terminations: Promise<unknown>[] = [];
    const proxy = createServer((client) => {
      const server = connect(at.cluster.primary.port, "127.0.0.1");
      client.on("error", () => server.destroy()).on("data", (bytes) => {
        if (!bytes.includes(mark)) return;
        client.cork();
        server.once("data", () => terminations.push(at.other.query(TERMINATE, [server.localPort])));
      });
      client.pipe(server).on("error", () => client.destroy()).pipe(client);
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    onTestFinished(async () => {
      proxy.close();
      // A session can end before `pg_terminate_backend` has answered, and `other.end()` would reject that query.
      await Promise.all(terminations);
    });
    const { port } = proxy.address() as AddressInfo;
    return Object.assign(new URL(at.cluster.primary.url()), { port }).href;
  }

  async function open<T extends pg.Client | pg.Pool>(
    Class: new (config: object) => T,
    mark = LAST,
  ) {
    const own = new Class({ connectionString: await proxyUrl(mark) }), errors: Error[] = [];
    (own as pg.Pool).on("error", (error) => errors.push(error));
    onTestFinished(() => own.end());
    if (own instanceof pg.Client) await own.connect();
    return { own, errors, reported: () => until(() => errors[0], { what: "an error event" }) };
  }

  describe.for([["pg", pg], ["holdfast/pg", holdfast]] as const)("%s", ([, { Client, Pool }]) => {
    const WITH_LOCK = [
      [`listen news${LAST}`],
      ["listen news", `select 1${LAST}`],
      [`select take(1)${LAST}`],
      ["insert into note values (0)", `select take(1)${LAST}`],
    ];

    test.for([...WITH_LOCK, ["begin", `select 1${LAST}`]])(
      "a Client emits an error after %s (%#)",
      async (texts) => {
        const { own, reported } = await open(Client);
        for (const text of texts) await own.query(text);
        expect((await reported()).message).toMatch(/terminat/);
      },
    );

    test.for(WITH_LOCK)(
      "a Pool replaces the client and emits an error after %s (%#)",
      async (texts) => {
        const { own, reported } = await open(Pool);
        for (const text of texts) await own.query(text);
        expect(await valueOf(own, "select 2")).toBe(2);
        expect((await reported()).message).toMatch(/terminat/);
      },
    );

    test.for([
      ["insert into note values (0)", `insert into login default values${LAST}`],
      ["begin", "insert into login default values", `commit${LAST}`],
      [`begin; select 1${LAST}`],
    ])("nothing runs without the state of %s (%#)", async (texts) => {
      const { own } = await open(Client);
      for (const text of texts) await own.query(text);
      await expect(own.query("select 2")).rejects.toThrow(/terminat|not queryable/);
    });
  });

  test("a Pool emits an error if the statement was holdfast's own", async () => {
    const { own, reported } = await open(holdfast.Pool, "pg_listening_channels");
    await own.query("select pg_try_advisory_lock(1)");
    expect((await reported()).message).toMatch(/terminat/);
  });

  test.for([
    ["insert into note values (0)", `insert into note values (1)${LAST}`],
    ["begin", "insert into note values (1)", `commit${LAST}`],
  ])("a Client without state goes on after %s (%#)", async (texts) => {
    const { own, errors } = await open(holdfast.Client);
    for (const text of texts) await own.query(text);
    expect((await own.query("delete from note where n = 1")).rowCount).toBe(1);
    expect(errors).toEqual([]);
  });

  test("a reserved connection is reported as closed", async () => {
    const db = at.holdfast({ endpoints: [{ id: "main", connector: postgres(await proxyUrl()) }] });
    await using connection = await db.reserve();
    expect(await connection.query(`listen news${LAST}`)).toMatchObject({ command: "LISTEN" });
    expect(await connection.closed).toMatchObject({ code: "UNAVAILABLE", sqlState: "57P01" });
  });
});
