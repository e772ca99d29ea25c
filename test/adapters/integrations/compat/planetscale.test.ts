/** `holdfast/compat/planetscale` beside `@planetscale/database`, over the double of PlanetScale's API. */

import * as driver from "@planetscale/database";
import { afterEach, describe, expect, test, vi } from "vitest";
import { connect as open } from "../../../../adapters/connectors/planetscale/mod.ts";
import * as compat from "../../../../adapters/integrations/compat/planetscale/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast, findHoldfastError } from "../../../../mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { until } from "../../../support/cluster/wait.ts";
import { READER } from "../../connectors/planetscale/double.ts";
import { cloudflarePage, vitessError } from "../../connectors/planetscale/faults.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import {
  NO_TABLET,
  ofMysql,
  REFUSALS,
  TRANSACTION_POOL_FULL,
} from "../../connectors/planetscale/vttablet.ts";
import { codesOf } from "./statements.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

type Driver = Pick<typeof driver, "Client" | "connect">;
type Program = (client: driver.Client, connection: driver.Connection) => Promise<unknown>;

const errorOf = (work: Promise<unknown>): Promise<driver.DatabaseError> =>
  work.then(() => expect.unreachable(), (error: driver.DatabaseError) => error);

async function outcomeOf(work: Promise<unknown>): Promise<unknown> {
  return await work.catch((error: driver.DatabaseError) => {
    const { constructor, name, message, status, body } = error;
    return { constructor, name, message, status, body };
  });
}

/** Runs the statements one after the other. */
const inTurn = (...texts: string[]): Program => async (_, connection) => {
  const outcomes = [];
  for (const text of texts) outcomes.push(await outcomeOf(connection.execute(text)));
  return outcomes;
};

const INSERT = "insert into t (s) values ('a')";
const DEADLOCK = vitessError(ofMysql(1213, "Deadlock found", "40001"), /^update/);

const PROGRAMS: Readonly<Record<string, Program>> = {
  "positional values": (client) =>
    client.execute("select ? a, ? b, ? c, ? d, 2 in (?) e, ? f, '?' g", [
      "it's é",
      2n ** 63n - 1n,
      new Date(0),
      new Uint8Array([0, 255]),
      [1, 2],
      undefined,
    ]),
  "named values": (client) => client.execute("select :a a, :into b, ':a' c", { a: 1, into: null }),
  "too few values": (client) => client.execute("select ?, ?", [1]),
  "a value that the driver refuses": (client) => client.execute("select ?", [NaN]),
  "a string that is cut inside an emoji": (client) =>
    client.execute("select hex(?) h", ["a😀".slice(0, 2)]),
  "a NUL": (client) => client.execute("select hex('a\0b') h"),
  "rows as arrays, and a cast": (client) =>
    client.execute("select 1 a, null a, json_object('k', 1) j", null, {
      as: "array",
      cast: (field, value) => [field, driver.cast(field, value)],
    }),
  "the fields of an empty result": (client) => client.execute("select * from t"),
  "writes and errors": inTurn(
    INSERT,
    INSERT,
    "update t set s = 'b'",
    "select x from t",
    "selec",
  ),
  "the state of a session": inTurn(
    "set @a = 5",
    INSERT,
    "select @a, last_insert_id()",
    "/* tracer */ set time_zone = '+02:00'",
    "select from_unixtime(1) at",
    "create temporary table own (n int)",
    "select * from own",
  ),
  "transaction commands": inTurn(
    "commit",
    "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
    "/* tracer */ start transaction",
    INSERT,
    INSERT,
    "savepoint a",
    "delete from t",
    "rollback to a",
    "commit and chain",
    "delete from t",
    "/* tracer */ rollback work",
    "select * from t",
  ),
  "a transaction that DDL ends": inTurn("begin", INSERT, "create table t (n int)", "delete from t"),
  "autocommit = 0": inTurn("set autocommit = 0", INSERT, "commit", "delete from t", "rollback"),
  "transaction()": async (client, connection) => [
    await client.transaction((tx) => tx.execute("insert into t (s) values (?)", ["a"])),
    await outcomeOf(connection.transaction(async (tx) => {
      await tx.execute("delete from t");
      throw new RangeError("mine");
    })),
  ],
  "refresh()": async (_, connection) => {
    await connection.execute("set @a = 1");
    await connection.refresh();
    return await connection.execute("select @a is null as is_new");
  },
  "sessions of their own": async (client, connection) => {
    await connection.execute("set @mine = 1");
    await client.execute("set @mine = 2");
    const others = [client, client.connection(), connection];
    return await Promise.all(others.map((one) => one.execute("select @mine = 1 as is_mine")));
  },
};

test("it has every export of the driver, and extends its classes", () => {
  const { Client, Connection, connect } = driver;
  expect({ ...compat, Client, Connection, connect }).toMatchObject({ ...driver });
  const client = new compat.Client({ url: "mysql://user:secret@localhost/app" });
  expect(client).toBeInstanceOf(Client);
  expect(client.connection()).toBeInstanceOf(Connection);
  expect(client.connection()).toBeInstanceOf(compat.Connection);
  expect(client.config).toMatchObject({ host: "localhost", username: "user" });
});

describe.skipIf(missing)(`holdfast/compat/planetscale ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table t (id int auto_increment primary key, s varchar(20) unique, at datetime)",
  ]);
  const stored = async (): Promise<unknown[]> =>
    (await ground.pair.primary.query("select s from app.t order by s")).map(({ s }) => s);
  /** Its own `fetch` gives it a holdfast client that knows nothing of other tests. */
  const config = (): { url: string; fetch: typeof fetch } => ({
    url: ground.double.url(),
    fetch: (url, init) => fetch(url, init),
  });

  async function reset(): Promise<void> {
    ground.double.heal();
    ground.double.forget();
    ground.double.dropIdle();
    await ground.pair.primary.query("truncate app.t");
    ground.double.log.length = 0;
  }
  afterEach(reset);

  describe.each<[string, () => [Driver, driver.Config]]>([
    ["its classes", () => [compat, config()]],
    ["createFetch()", () => [driver, { ...config(), fetch: compat.createFetch(config()) }]],
  ])("through %s", (_, make) => {
    const connect = (): driver.Connection => make()[0].connect(make()[1]);
    const run = async (program: Program, [{ Client, connect }, given]: [Driver, driver.Config]) => {
      const outcome = await outcomeOf(program(new Client(given), connect(given)));
      const found = { outcome, requests: ground.double.log.toSorted(), stored: await stored() };
      await reset();
      return found;
    };

    test.each(Object.entries(PROGRAMS))("%s: the driver's results and requests", async (_, one) => {
      expect(await run(one, make())).toEqual(await run(one, [driver, config()]));
    });

    test.each(
      [
        ["a proxy's page", cloudflarePage(520)],
        ["a refused login", {
          kind: "answer",
          status: 401,
          body: '{"error":{"code":"unauthenticated","message":"invalid auth credentials"}}',
        }],
        ["a lost response", { kind: "drop", afterBytes: 0 }],
      ] as const,
    )("%s is the driver's error, in which holdfast's is found", async (_, fault) => {
      const program: Program = async (client) => {
        ground.double.fault(fault);
        return await client.execute(INSERT);
      };
      expect((await run(program, make())).outcome)
        .toEqual((await run(program, [driver, config()])).outcome);
      ground.double.fault(fault);
      const real = await errorOf(driver.connect(config()).execute(INSERT));
      ground.double.fault(fault);
      const own = await errorOf(connect().execute(INSERT));
      expect(codesOf(own)).toEqual(codesOf(real));
      expect(findHoldfastError(own)?.executed)
        .toBe(fault.kind === "answer" && fault.status === 401 ? "no" : "unknown");
    });

    test.each<[string, RegExp, Program]>([
      ["a write of a Client", /^insert/, (client) => client.execute(INSERT)],
      ["a write of a Connection", /^insert/, (_, connection) => connection.execute(INSERT)],
      ["a write after a SET", /^insert/, async (_, connection) => {
        await connection.execute("set @a = 1");
        await connection.execute(INSERT);
      }],
      ["a COMMIT", /^COMMIT/, (client) => client.transaction((tx) => tx.execute(INSERT))],
    ])("%s whose tablet dies is not sent again, and the next write waits", async (_, on, write) => {
      const [client, { double }] = [new compat.Client(config()), ground];
      double.crashAfter(on, NO_TABLET.inconsistent);
      const error = await errorOf(write(client, client.connection()));
      expect(findHoldfastError(error)?.executed).toBe("unknown");
      double.log.length = 0;
      await Promise.all([
        client.execute("insert into t (s) values ('b')"),
        until(() => double.log.length >= 2, { what: "health checks" }).then(() => double.heal()),
      ]);
      expect(await stored()).toEqual(["a", "b"]);
    });

    test("a read whose response was lost is sent again, in its session", async () => {
      const connection = connect();
      await connection.execute("set time_zone = '+02:00'");
      ground.double.fault({ kind: "drop", afterBytes: 3, on: /^select from/, times: 1 });
      expect((await connection.execute("select from_unixtime(1) as at")).rows).toEqual([
        { at: "1970-01-01 02:00:01" },
      ]);
    });

    test.each([NO_TABLET.reparent, REFUSALS.inTransaction, TRANSACTION_POOL_FULL])(
      "a transaction begins again with its isolation level after: %s",
      async (message) => {
        const connection = connect();
        await connection.execute("set transaction isolation level read committed");
        await connection.execute("begin");
        ground.double.fault({ ...vitessError(message, /^insert/), times: 1 });
        await connection.execute(INSERT);
        await connection.execute("select * from t");
        await ground.pair.primary.query("insert into app.t (s) values ('other')");
        expect((await connection.execute("select * from t")).size).toBe(2);
        await connection.execute("rollback");
        expect(await stored()).toEqual(["other"]);
      },
    );

    test.each([[ofMysql(2013, "EOF"), 2], [ofMysql(1227, "Access denied"), 1]])(
      "a BEGIN is sent again only if its server was lost: %s",
      async (message, count) => {
        ground.double.fault({ ...vitessError(message, /^BEGIN/), times: 1 });
        await outcomeOf(connect().transaction((tx) => tx.execute(INSERT)));
        expect(ground.double.log.filter((text) => text === "BEGIN")).toHaveLength(count);
        expect(await stored()).toHaveLength(count - 1);
      },
    );

    test("after a deadlock nothing is committed by itself, and ROLLBACK frees the session", async () => {
      const connection = connect();
      for (const text of ["begin", "set @a = 'kept'", INSERT]) await connection.execute(text);
      ground.double.fault(DEADLOCK);
      const deadlock = await errorOf(connection.execute("update t set s = 'b'"));
      expect(deadlock.message).toContain("(errno 1213)");
      const later = await errorOf(connection.execute(INSERT));
      expect(later).toMatchObject({
        name: "DatabaseError",
        message: expect.stringContaining("send ROLLBACK"),
      });
      expect(findHoldfastError(later)).toBe(findHoldfastError(deadlock));
      await connection.execute("rollback");
      await connection.execute("insert into t (s) values (@a)");
      expect(await stored()).toEqual(["kept"]);
    });

    describe("when Vitess waits for a ROLLBACK after a change of primary, a connection", () => {
      const reparent = (on: RegExp, message: string = REFUSALS.inTransaction): void =>
        ground.double.fault({ ...vitessError(message, on), times: 1 });

      test.each([
        ["begin", "rollback", REFUSALS.inTransaction],
        ["begin", "begin", REFUSALS.inTransaction],
        ["set autocommit = 0", "rollback", REFUSALS.inTransaction],
        ["begin", "rollback", `VT15001: ${ofMysql(1317, "Query execution was interrupted")}`],
      ])("goes on after %s … %s, and commits no part: %s", async (begin, end, message) => {
        const connection = connect();
        for (const text of [begin, INSERT, "set @a = 'kept'"]) await connection.execute(text);
        reparent(/^update/, message);
        await errorOf(connection.execute("update t set s = 'b'"));
        await errorOf(connection.execute(INSERT));
        for (const text of [end, "insert into t (s) values (@a)", "commit"]) {
          await connection.execute(text);
        }
        expect(await stored()).toEqual(["kept"]);
      });

      test("goes on after a write outside a transaction has failed", async () => {
        const connection = connect();
        await connection.execute("select 1");
        reparent(/^insert/, `VT15001: ${ofMysql(2013, "EOF")}`);
        await errorOf(connection.execute(INSERT));
        await connection.execute(INSERT);
        expect(await stored()).toEqual(["a"]);
      });

      test("goes on after transaction() has failed", async () => {
        const connection = connect();
        reparent(/^update/);
        await errorOf(connection.transaction(async (tx) => {
          await tx.execute(INSERT);
          await tx.execute("update t set s = 'b'");
        }));
        await connection.transaction((tx) => tx.execute(INSERT));
        await connection.execute("insert into t (s) values ('b')");
        expect(await stored()).toEqual(["a", "b"]);
      });
    });

    test("a transaction whose error was caught does not commit, and one can follow it", async () => {
      const connection = connect();
      ground.double.fault(DEADLOCK);
      await errorOf(connection.transaction(async (tx) => {
        await tx.execute(INSERT);
        await errorOf(tx.execute("update t set s = 'b'"));
      }));
      for (const text of ["begin", INSERT]) await connection.execute(text);
      ground.double.fault({ kind: "reset", on: /^delete/ });
      await errorOf(connection.execute("delete from t"));
      await inTurn("begin", "insert into t (s) values ('b')", "commit")(
        new driver.Client({}),
        connection,
      );
      expect(await stored()).toEqual(["b"]);
    });

    test.each([[/^commit/i, "unknown", ["a"]], [/^insert/, "no", []]])(
      "transaction() says whether it may be committed, if the response to %s is lost",
      async (on, executed, rows) => {
        ground.double.fault({ kind: "drop", afterBytes: 0, on });
        const error = await errorOf(connect().transaction((tx) => tx.execute(INSERT)));
        expect(findHoldfastError(error)?.executed).toBe(executed);
        expect([await stored(), ground.double.held]).toEqual([rows, 0]);
      },
    );

    test("a second COMMIT does not report the success of one that never arrived", async () => {
      const connection = connect();
      for (const text of ["begin", INSERT]) await connection.execute(text);
      ground.double.fault({ kind: "reset", on: /^commit/, times: 1 });
      await errorOf(connection.execute("commit"));
      await errorOf(connection.execute("commit"));
      expect(await stored()).toEqual([]);
    });
  });

  test("requests have the driver's address, headers, body and cache option", async () => {
    const seen = async ({ connect }: Driver): Promise<unknown> => {
      const send = vi.fn<typeof fetch>(fetch);
      await connect({ url: `${ground.double.url()}/app?ssl=1`, fetch: send }).execute("select ?", [
        1,
      ]);
      return send.mock.calls.map(([url, init]) => [url, init?.headers, init?.body, init?.cache]);
    };
    expect(await seen(compat)).toEqual(await seen(driver));
  });

  test("a response has json(), which the driver called before version 1.20", async () => {
    const fetch = vi.fn<ReturnType<typeof compat.createFetch>>(compat.createFetch());
    await driver.connect({ url: ground.double.url(), fetch }).execute(INSERT);
    const response = await fetch.mock.results[0]?.value as Response;
    expect(await response.json()).toMatchObject({ result: { insertId: "1" } });
  });

  test("under Next.js a read has the driver's cache key, and a write has none", async () => {
    const send = vi.fn<typeof fetch>(fetch);
    vi.stubGlobal("fetch", Object.assign(send, { __nextPatched: true }));
    try {
      const client = new compat.Client({ url: ground.double.url() });
      for (const text of ["select * from t", INSERT]) await client.execute(text);
    } finally {
      vi.unstubAllGlobals();
    }
    expect(send.mock.calls.map(([url]) => (url as string).includes("#"))).toEqual([false, true]);
  });

  test("the signal with which Next.js ends a prerender arrives unchanged", async () => {
    const signal = Object.assign(new Error("dynamic"), { digest: "DYNAMIC_SERVER_USAGE" });
    const client = new compat.Client({ ...config(), fetch: () => Promise.reject(signal) });
    expect(await errorOf(client.execute("select 1"))).toBe(signal);
    expect(await errorOf(client.transaction((tx) => tx.execute("select 1")))).toBe(signal);
  });

  test("the application's format decides what a statement is", async () => {
    const client = new compat.Client({ ...config(), format: () => INSERT });
    ground.double.fault({ kind: "drop", afterBytes: 0, times: 1 });
    await errorOf(client.execute("select ?", [1]));
    expect(ground.double.log.filter((text) => text === INSERT)).toHaveLength(1);
  });

  test("a Client that is given createFetch() classifies errors as without it", async () => {
    const client = new compat.Client({ ...config(), fetch: compat.createFetch() });
    const error = await errorOf(client.execute("insert into absent values (1)"));
    expect(findHoldfastError(error)).toMatchObject({ code: "QUERY", sqlState: "1146" });
  });

  test("of two transactions that begin at once on a Connection, the second is refused", async () => {
    const connection = compat.connect(config());
    const ends = await Promise.allSettled([
      connection.execute("begin"),
      connection.execute("begin"),
    ]);
    expect(ends.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
    for (const text of [INSERT, "commit"]) await connection.execute(text);
    expect([await stored(), ground.double.held]).toEqual([["a"], 0]);
  });

  test("a Connection with a password for replicas reads there, also in a transaction", async () => {
    const { user: username, password } = READER;
    const host = `127.0.0.1:${ground.double.port}`;
    const overHttp = (url: string, init?: RequestInit) => fetch(url.replace("https", "http"), init);
    const connection = compat.connect({ host, username, password, fetch: overHttp });
    const text = "select cast(@@server_id as char) as id";
    ground.double.fault({ ...vitessError(REFUSALS.notServing), times: 3 });
    expect((await connection.execute(text)).rows).toEqual([{ id: "2" }]);
    expect((await connection.transaction((tx) => tx.execute(text))).rows).toEqual([{ id: "2" }]);
  });

  describe("while nothing answers at its address", () => {
    /** Sends to a closed port until six requests have failed. */
    async function lateFetch(): Promise<typeof fetch> {
      const closed = await freePort();
      let failures = 0;
      return (_, init) => {
        const port = failures++ < 6 ? closed : ground.double.port;
        return fetch(`http://127.0.0.1:${port}/psdb.v1alpha1.Database/Execute`, init);
      };
    }
    const at = async (): Promise<string> =>
      ground.double.url().replace(/\d+$/, String(await freePort()));

    test("a new process fails with the advice to set buffer, and waits with it", async () => {
      const error = await errorOf(compat.connect({ url: await at() }).execute(INSERT));
      expect(error).toBeInstanceOf(TypeError);
      expect(findHoldfastError(error)).toMatchObject({
        executed: "no",
        message: expect.stringContaining("set buffer: {}"),
      });
      const buffer = { windowMs: 29_000 };
      await compat.connect({ url: await at(), fetch: await lateFetch(), buffer }).execute(INSERT);
      expect(await stored()).toEqual(["a"]);
    });

    test("a client that is made for one request waits, if another has had an answer", async () => {
      await new compat.Client(config()).execute("select 1");
      await new compat.Client({ ...config(), fetch: await lateFetch() }).execute(INSERT);
      expect(await stored()).toEqual(["a"]);
    });
  });

  test("a cast applies beside a configuration too", async () => {
    const client = new compat.Client(config(), { cast: (_, value) => `<${value}>` });
    expect((await client.execute("select 1 as n")).rows).toEqual([{ n: "<1>" }]);
  });

  describe("with a holdfast client in place of the configuration", () => {
    const SERVER = "select cast(@@server_id as char) as id";

    test.each(Object.entries(PROGRAMS))("%s: the driver's results", async (_, program) => {
      await using db = open(ground.double.url(), { alerts: false });
      const got = await outcomeOf(program(new compat.Client(db), compat.connect(db.session())));
      await reset();
      expect(got).toEqual(
        await outcomeOf(program(new driver.Client(config()), driver.connect(config()))),
      );
    });

    test("a Client reads on a replica, and a Connection keeps its session on the primary", async () => {
      const url = ground.double.url();
      await using db = open([url, url], { readPreference: "secondary", alerts: false });
      const client = new compat.Client(db, { cast: (_, value) => Number(value) });
      expect((await client.execute(SERVER)).rows).toEqual([{ id: 2 }]);
      expect((await client.connection().execute(SERVER)).rows).toEqual([{ id: 1 }]);
    });

    test("a Client's write is committed exactly once, if the client says so", async () => {
      await using db = open(ground.double.url(), { tokens: { exactlyOnce: true }, alerts: false });
      await db.tokens.prepare();
      ground.double.fault({ kind: "drop", afterBytes: 0, on: /^commit/i, times: 1 });
      expect(await new compat.Client(db).execute("insert into t (s) values (?)", ["a"]))
        .toMatchObject({ insertId: "1", rowsAffected: 1 });
      const connection = compat.connect(db);
      for (const text of ["insert into t (s) values ('b')", "delete from t where s = 'b'"]) {
        await connection.execute(text);
      }
      expect(await stored()).toEqual(["a"]);
    });

    test("holdfast's error has no value of the statement", async () => {
      await using db = open(ground.double.url(), { alerts: false });
      const insert = () =>
        new compat.Client(db).execute("insert into t (s) values (?)", ["secret"]);
      await insert();
      const error = await errorOf(insert());
      expect(error.message).toContain("'secret'");
      expect(findHoldfastError(error)?.message).not.toContain("secret");
    });

    test("dropped Connections hold nothing, and a Client leaves no transaction open", async () => {
      await using db = open(ground.double.url(), { pool: { max: 1 }, alerts: false });
      await new compat.Client(db).execute("begin");
      expect(ground.double.held).toBe(0);
      for (const text of ["set @a = 1", "set transaction read only", "select last_insert_id()"]) {
        await compat.connect(db).execute(text);
      }
      await db.query("select 1");
    });

    test("a transaction that was dropped is rolled back, and gives up its connection", async () => {
      vi.useFakeTimers({
        toFake: ["setTimeout", "clearTimeout", "performance"],
        shouldAdvanceTime: true,
      });
      try {
        await using db = open(ground.double.url(), { pool: { max: 1 }, alerts: false });
        const connection = compat.connect(db);
        for (const text of ["begin", INSERT]) await connection.execute(text);
        await vi.advanceTimersByTimeAsync(31_000);
        await until(() => ground.double.held === 0, { what: "the rollback" });
        await db.query("select 1");
        await errorOf(connection.execute("commit"));
      } finally {
        vi.useRealTimers();
      }
      expect(await stored()).toEqual([]);
    });

    test("a session's timeout applies, and the error names no option of a call", async () => {
      await using db = open(ground.double.url(), { alerts: false });
      ground.double.fault({ kind: "black hole", on: /^insert/ });
      const error = await errorOf(compat.connect(db.session({ timeoutMs: 200 })).execute(INSERT));
      expect(error.message).toBe("The database has not answered. The statement may have run");
      expect(findHoldfastError(error)?.code).toBe("AMBIGUOUS_WRITE");
    });

    test("what it cannot use is refused", async () => {
      await using db = open(ground.double.url(), { alerts: false });
      // @ts-expect-error: the client has the address.
      expect(() => compat.connect(db, { host: "other" })).toThrow("host cannot be applied");
      for (const dialect of ["postgres", "mysql"] as const) {
        const connector = scripted({ dialect });
        await using other = createHoldfast({ endpoints: [{ id: "a", connector }] });
        expect(() => new compat.Client(other)).toThrow(/^Pass a/);
      }
    });
  });
});
