/** The errors of the drop-ins beside those of their drivers: codes, causes and classes. */

import { inspect, isDeepStrictEqual } from "node:util";
import { drizzle } from "drizzle-orm/node-postgres";
import { Kysely, PostgresDialect, sql as kyselySql } from "kysely";
import pg from "pg";
import postgres3 from "postgres";
import postgres4 from "postgres-4";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";
import { describe, expect, onTestFinished, test } from "vitest";
import { addAddress } from "../../../../adapters/integrations/compat/postgres/errors.ts";
import postgres, {
  type Options,
  PostgresError,
  type Sql,
} from "../../../../adapters/integrations/compat/postgres/mod.ts";
import ownPg from "../../../../adapters/integrations/pg/mod.ts";
import { ClosedError, findHoldfastError, isHoldfastError } from "../../../../mod.ts";
import { startProxy, type TcpProxy, whyNoCluster } from "../../../support/cluster/mod.ts";
import { TestServer } from "./postgres-server.ts";
import { causesOf, codesOf, failureOf } from "./statements.ts";

const DUPLICATE = "insert into notes values (1), (1)";
const SLEEP = "select pg_sleep(60)";
const SLOW_WRITE = "insert into notes select 2, pg_sleep(60)::text";
const NO_WAIT = { windowMs: 0 };

/** A pool or a client of either driver. */
interface Caller {
  query(text: string): Promise<unknown>;
}

type Open = (url: string) => Caller | Promise<Caller>;

function ignore(): void {}

function poolOf(driver: unknown, connectionString: string, options?: object): pg.Pool {
  const config = { connectionString, holdfast: { buffer: NO_WAIT }, ...options };
  const pool = new (driver as typeof pg).Pool(config).on("error", ignore);
  onTestFinished(() => pool.end());
  return pool;
}

async function clientOf(driver: unknown, connectionString: string): Promise<pg.Client> {
  const config = { connectionString, holdfast: { buffer: NO_WAIT } };
  const client = new (driver as typeof pg).Client(config).on("error", ignore);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

function tagOf(driver: unknown, url: string, options?: Options): Sql {
  const sql = (driver as typeof postgres)(url, { buffer: NO_WAIT, ...options });
  onTestFinished(() => sql.end({ timeout: 0 }));
  return sql;
}

function callerOf(sql: Sql): Caller {
  return { query: (text) => sql.unsafe(text).then() };
}

describe.skipIf(whyNoCluster())(`the errors of a drop-in ${whyNoCluster() ?? ""}`, () => {
  const server = new TestServer(0);

  async function proxied(): Promise<{ proxy: TcpProxy; url: string }> {
    const proxy = await startProxy(server.cluster.primary.port);
    onTestFinished(() => proxy.close());
    const name = encodeURIComponent(String(server.named().connection?.application_name));
    const url = proxy.via(server.url);
    return { proxy, url: `${url}${url.includes("?") ? "&" : "?"}application_name=${name}` };
  }

  async function interrupted(open: Open, by: (proxy: TcpProxy) => unknown): Promise<unknown> {
    const { proxy, url } = await proxied();
    const failure = failureOf((await open(url)).query(SLOW_WRITE));
    await server.sleeps();
    await by(proxy);
    await failure;
    await server.terminate();
    throw await failure;
  }

  const FAULTS: Record<string, (open: Open) => Promise<unknown>> = {
    "a duplicate": async (open) => (await open(server.url)).query(DUPLICATE),
    "a conflict": async (open) =>
      (await open(server.url)).query("do $$ begin raise sqlstate '40001'; end $$"),
    "a wrong password": async (open) =>
      (await open(Object.assign(new URL(server.url), { password: "no" }).href)).query("select 1"),
    async "a closed port"(open) {
      const { proxy, url } = await proxied();
      await proxy.behave({ kind: "refuse" });
      return (await open(url)).query("select 1");
    },
    "a reset connection": (open) => interrupted(open, (proxy) => proxy.resetOpen()),
  };

  const CALLERS: Record<string, [Open, Open]> = {
    "a Pool of pg": [(url) => poolOf(ownPg, url), (url) => poolOf(pg, url)],
    "a Client of pg": [(url) => clientOf(ownPg, url), (url) => clientOf(pg, url)],
    "postgres.js": [
      (url) => callerOf(tagOf(postgres, url)),
      (url) => callerOf(tagOf(postgres3, url)),
    ],
  };

  describe.each(Object.entries(CALLERS))("%s", (_, [own, real]) => {
    test.each(Object.entries(FAULTS))("%s has the driver's code and no cause", async (_, fail) => {
      const error = await failureOf(fail(own));
      expect(codesOf(error)).toEqual(codesOf(await failureOf(fail(real))));
      expect(error).not.toHaveProperty("cause");
      const original = findHoldfastError(error);
      expect(isHoldfastError(original)).toBe(true);
      const shown = inspect([error, { ...error }], { showHidden: true, depth: 9 });
      expect(shown + JSON.stringify(error)).not.toContain("executed");
    });
  });

  const LIBRARIES: Record<string, (driver: unknown) => Promise<unknown>> = {
    Drizzle: (driver) => drizzle({ client: poolOf(driver, server.url) }).execute(DUPLICATE),
    Kysely: (driver) =>
      kyselySql.raw(DUPLICATE).execute(
        new Kysely({ dialect: new PostgresDialect({ pool: poolOf(driver, server.url) }) }),
      ),
    async TypeORM(driver) {
      const source = await new DataSource({ type: "postgres", url: server.url, driver })
        .initialize();
      return await source.query(DUPLICATE).finally(() => source.destroy());
    },
    Sequelize(driver) {
      const orm = new Sequelize(server.url, { dialectModule: driver as object, logging: false });
      return orm.query(DUPLICATE).finally(() => orm.close());
    },
  };

  test.each(Object.entries(LIBRARIES))(
    "%s shows the causes that it has with pg",
    async (name, run) => {
      const error = await failureOf(run(ownPg));
      expect(codesOf(error)).toEqual(codesOf(await failureOf(run(pg))));
      const found = findHoldfastError(
        name === "Sequelize" ? Reflect.get(error, "original") : error,
      );
      expect(found).toMatchObject({ code: "QUERY", sqlState: "23505" });
    },
  );

  test("a server's error of holdfast/pg deeply equals that of pg, but for its length", async () => {
    const [own, real] = await Promise.all(
      [ownPg, pg].map((driver) => failureOf(poolOf(driver, server.url).query("select wrong"))),
    );
    for (const error of [own, real]) error.length = 0;
    expect(isDeepStrictEqual(own, real)).toBe(true);
  });

  test("query_timeout of pg has no cause", async () => {
    const error = await failureOf(poolOf(ownPg, server.url, { query_timeout: 50 }).query(SLEEP));
    expect(causesOf(error)).toMatchObject([{ message: "Query read timeout" }]);
    expect(findHoldfastError(error)?.kind).toBe("timeout");
  });

  test("an error that pg does not have keeps its class, and has no cause either", async () => {
    const client = await poolOf(ownPg, server.url, { query_timeout: 2_000 }).connect();
    onTestFinished(() => client.release());
    await client.query("begin");
    await failureOf(client.query(SLEEP));
    const error = await failureOf(client.query("commit"));
    expect(error).toBeInstanceOf(ClosedError);
    expect(isHoldfastError(error)).toBe(true);
    expect(codesOf(error)).toEqual(["CLOSED"]);
    expect(findHoldfastError(error)?.code).toBe("DEADLINE");
  });

  describe("of postgres.js", () => {
    const REFUSALS: Record<string, (sql: Sql) => PromiseLike<unknown>> = {
      UNDEFINED_VALUE: (sql) => sql`select ${undefined as never}`,
      UNSAFE_TRANSACTION: (sql) => sql`begin`,
      CONNECTION_ENDED: (sql) => sql.end().then(() => sql`select 1`),
    };

    test.each(Object.entries(REFUSALS))("%s has no cause", async (code, run) => {
      const error = await failureOf(run(tagOf(postgres, server.url)));
      expect(codesOf(error)).toEqual([code]);
      expect(findHoldfastError(error)?.executed).toBe("no");
    });

    test("query_timeout has the cause that it has in version 4", async () => {
      const fail = (driver: unknown) =>
        failureOf(tagOf(driver, server.url, { query_timeout: 0.3 }).unsafe(SLEEP));
      const [own, real] = await Promise.all([fail(postgres), fail(postgres4)]);
      expect(codesOf(own)).toEqual(codesOf(real));
      expect(findHoldfastError(own)).toMatchObject({ sqlState: "57014", executed: "no" });
    });

    test("query_timeout does not say that a write was cancelled", async () => {
      const sql = tagOf(postgres, server.url, { query_timeout: 1 });
      const error = await failureOf(sql.unsafe(SLOW_WRITE));
      const isSent = findHoldfastError(error)?.executed === "unknown";
      expect(codesOf(error)).toEqual(["QUERY_TIMEOUT", isSent ? "CANCEL_UNANSWERED" : "57014"]);
    });

    test("queue_timeout has the code of version 4", async () => {
      const sql = tagOf(postgres, server.url, { max: 2, queue_timeout: 1 });
      const reserved = await Promise.all([sql.reserve(), sql.reserve()]);
      await Promise.all(reserved.map((one) => one`select 1`));
      const error = await failureOf(sql`select 1`);
      expect(codesOf(error)).toEqual(["QUEUE_TIMEOUT"]);
      expect(findHoldfastError(error)?.code).toBe("EXHAUSTED");
      for (const one of reserved) one.release();
    });

    test("the data type has the names of both versions", async () => {
      const raise = "do $$ begin raise 'no' using datatype = 'amount'; end $$";
      expect(await failureOf(server.open().unsafe(raise)))
        .toMatchObject({ "data type_name": "amount", data_type_name: "amount" });
    });

    test("PostgresError takes a message, and has it in JSON", () => {
      for (const given of ["no", { message: "no", code: "23505" }]) {
        expect(JSON.parse(JSON.stringify(new PostgresError(given))))
          .toEqual(JSON.parse(JSON.stringify(new postgres4.PostgresError(given as string))));
      }
    });

    test("an error of the connection can be given the server's address", async () => {
      const { proxy, url } = await proxied();
      await proxy.behave({ kind: "refuse" });
      const sql = tagOf(postgres, url);
      const refused = await failureOf(sql`select 1`),
        ofServer = new PostgresError({ code: "23505" });
      for (const error of [refused, ofServer]) addAddress(error, sql.options);
      expect(refused).toMatchObject({ address: "127.0.0.1", port: proxy.port });
      expect(ofServer).not.toHaveProperty("address");
    });
  });
});
