/** What the stand-in in `test/adapters/connectors/planetscale/` assumes. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  type PlanetscaleTarget,
  readOptions,
} from "../../../../adapters/connectors/planetscale/options.ts";
import type { WireResult } from "../../../adapters/connectors/planetscale/backend.ts";
import type { Reply } from "../../../adapters/connectors/planetscale/double.ts";
import { MAX_ROWS } from "../../../adapters/connectors/planetscale/vttablet.ts";
import { check, same } from "../../../adapters/contract/check.ts";
import {
  createTable,
  uniqueName,
  withConnection,
  withTable,
} from "../../../adapters/contract/connector/stage.ts";
import { until } from "../../../support/cluster/wait.ts";
import {
  assume,
  type Assumptions,
  type Check,
  matches,
  NotTried,
  post,
  WRONG_PASSWORD,
} from "./assumption.ts";

/** PlanetScale's limit is 20 s (`TRANSACTION_KILLED`). */
const MAX_TRANSACTION_SECONDS = 30;
const POLLING = { everyMs: 100, timeoutMs: 10_000 };

/** One column for each rule of `vitess-types.ts`. */
const VITESS_TYPES = {
  "tinyint": "INT8",
  "smallint": "INT16",
  "mediumint": "INT24",
  "int": "INT32",
  "bigint": "INT64",
  "bigint unsigned": "UINT64",
  "decimal": "DECIMAL",
  "float": "FLOAT32",
  "double": "FLOAT64",
  "timestamp": "TIMESTAMP",
  "date": "DATE",
  "time": "TIME",
  "datetime": "DATETIME",
  "year": "YEAR",
  "bit": "BIT",
  "json": "JSON",
  "enum('a')": "ENUM",
  "set('a')": "SET",
  "geometry": "GEOMETRY",
  "varchar(1)": "VARCHAR",
  "varbinary(1)": "VARBINARY",
  "text": "TEXT",
  "blob": "BLOB",
  "char(1)": "CHAR",
  "binary(1)": "BINARY",
};

const UNTRIED: Assumptions["untried"] = [
  [
    "the errors during a reparent, a resharding or a tablet's restart",
    "they need the server's rights",
  ],
  [
    "the errors for full pools, rate limits, memory, message size, changed rows and long statements",
    "that load would affect other clients",
  ],
  ["the error pages of the HTTP front", "they need an outage"],
];

export function planetscaleAssumptions(url: string): Assumptions {
  const { target } = readOptions(url);
  return {
    checks: [results, errors, transactions, sessions].flatMap((checks) => checks(target)),
    untried: UNTRIED,
  };
}

function call<Body>(
  { base, authorization }: PlanetscaleTarget,
  method: string,
  body: object,
): ReturnType<typeof post<Body>> {
  return post<Body>(base + method, { "content-type": "application/json", authorization }, body);
}

/** A session of the API, without the connector. */
class Session implements AsyncDisposable {
  state: Reply["session"] | null = null;
  readonly #target: PlanetscaleTarget;

  constructor(target: PlanetscaleTarget) {
    this.#target = target;
  }

  get inTransaction(): boolean | undefined {
    return this.state?.vitessSession.inTransaction;
  }

  async send(query: string): Promise<Reply> {
    const { status, body } = await call<Reply>(this.#target, "Execute", {
      query,
      session: this.state,
    });
    same(status, 200, "the status");
    this.state = body.session ?? this.state;
    return body;
  }

  async run(query: string): Promise<WireResult> {
    const { error, result = {} } = await this.send(query);
    same(error, undefined, "the error");
    return result;
  }

  async value(query: string): Promise<string> {
    const { rows } = await this.run(query);
    return atob(rows?.[0]?.values ?? "");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.state !== null) await this.send("rollback");
  }
}

/** A check with a session and a table that has the row 1. vtgate answers a query without a table itself. */
function withSession(
  target: PlanetscaleTarget,
  name: string,
  play: (session: Session, table: string) => Promise<void>,
): Check {
  return withTable(name, async (_, table) => {
    await using session = new Session(target);
    await session.run(`insert into ${table} values (1, 'a', null)`);
    await play(session, table);
  });
}

function results(target: PlanetscaleTarget): Check[] {
  return [
    withSession(
      target,
      "a row is its values in base64 with their lengths, and -1 for NULL",
      async (session, table) => {
        const { rows: [row] = [], rowsAffected } = await session.run(`select * from ${table}`);
        same(
          [row?.lengths, row?.values, rowsAffected],
          [["1", "1", "-1"], btoa("1a"), undefined],
          "the result",
        );
      },
    ),
    withConnection("columns have Vitess's type names", async (stage) => {
      const columns = Object.keys(VITESS_TYPES).map((type, i) => `c${i} ${type}`);
      const table = await createTable(stage, `(${columns.join()}, primary key (c0))`);
      const { fields } = await new Session(target).run(`select * from ${table}`);
      await stage.run(`drop table ${table}`);
      same(fields?.map(({ type }) => type), Object.values(VITESS_TYPES), "the types");
    }),
    withSession(
      target,
      "an update that changes nothing counts the row that it found",
      async (session, table) => {
        same(
          (await session.run(`update ${table} set word = 'a' where id = 1`)).rowsAffected,
          "1",
          "the count",
        );
      },
    ),
    withSession(target, "the primary reports that read_only is off", async (session) => {
      same(await session.value("select @@global.read_only"), "0", "read_only");
    }),
  ];
}

function errors(target: PlanetscaleTarget): Check[] {
  return [
    assume("a wrong password is refused with status 401", async () => {
      const authorization = `Basic ${
        Buffer.from(`${target.username}:${WRONG_PASSWORD}`).toString("base64")
      }`;
      const { status, body } = await call<{ code?: string }>(
        { ...target, authorization },
        "Execute",
        { query: "select 1" },
      );
      same([status, body.code], [401, "unauthenticated"], "the error");
    }),
    assume("a syntax error comes from vtgate, without a number", async () => {
      const { error } = await new Session(target).send("selec 1");
      matches(error?.message, /^syntax error at position \d+ near 'selec'$/, "the message");
    }),
    withSession(
      target,
      "MySQL's error has the code UNKNOWN, and its number in the message",
      async (session, table) => {
        const { error } = await session.send(`insert into ${table} values (1, 'b', 1)`);
        same(error?.code, "UNKNOWN", "the code");
        matches(
          error?.message,
          /^target: \S+\.primary: vttablet: .*code = AlreadyExists .*\(errno 1062\) \(sqlstate 23000\)/,
          "the message",
        );
      },
    ),
    withSession(
      target,
      `a result of over ${MAX_ROWS} rows is refused, which ends the transaction`,
      async (session, table) => {
        const rows = Array.from(
          { length: Math.ceil(Math.sqrt(MAX_ROWS)) },
          (_, i) => `(${i + 2}, 'a', 1)`,
        );
        await session.run("begin");
        await session.run(`insert into ${table} values ${rows.join()}`);
        const { error } = await session.send(`select a.n from ${table} a, ${table} b`);
        matches(
          error?.message,
          new RegExp(`code = Aborted .*Row count exceeded ${MAX_ROWS}`),
          "the message",
        );
        same(session.inTransaction, undefined, "inTransaction");
      },
    ),
  ];
}

function transactions(target: PlanetscaleTarget): Check[] {
  const killed = withSession(
    target,
    "a transaction is ended after 20 s",
    async (session, table) => {
      await session.run("begin");
      let error: Reply["error"];
      for (let second = 0; second < MAX_TRANSACTION_SECONDS && error === undefined; second++) {
        await sleep(1_000);
        ({ error } = await session.send(`select id as until_ended from ${table}`));
      }
      matches(error?.message, /code = Aborted .*exceeded timeout: 20s/, "the message");
      same(session.inTransaction, undefined, "inTransaction");
    },
  );
  return [
    withSession(
      target,
      "the session shows a transaction, and its shard after a statement",
      async (session, table) => {
        const shown = (): unknown[] => [
          session.inTransaction,
          session.state?.vitessSession.shardSessions?.length,
        ];
        await session.run("begin");
        same(shown(), [true, undefined], "the session after BEGIN");
        await session.run(`insert into ${table} values (2, 'b', 1)`);
        same(shown(), [true, 1], "the session after a statement");
        await session.send(`insert into ${table} values (2, 'b', 1)`);
        same(shown(), [true, 1], "the session after a duplicate key");
        await session.run("commit");
        same(shown(), [undefined, undefined], "the session after COMMIT");
      },
    ),
    withSession(target, "a deadlock ends the transaction that loses", async (first, table) => {
      await using second = new Session(target);
      const update = (id: number): string => `update ${table} set n = 2 where id = ${id}`;
      for (const query of [`insert into ${table} values (2, 'b', 1)`, "begin", update(1)]) {
        await first.run(query);
      }
      for (const query of ["begin", update(2)]) await second.run(query);
      const replies = await Promise.all([first.send(update(2)), second.send(update(1))]);
      const loser = replies.find(({ error }) => error !== undefined);
      matches(loser?.error?.message, /code = Aborted .*\(errno 1213\)/, "the message");
      same(loser?.session.vitessSession.inTransaction, undefined, "inTransaction");
    }),
    { ...killed, timeoutMs: 2 * MAX_TRANSACTION_SECONDS * 1_000 },
  ];
}

function sessions(target: PlanetscaleTarget): Check[] {
  return [
    assume("CreateSession returns a signed session in autocommit mode", async () => {
      const { body: { session } } = await call<Partial<Reply>>(target, "CreateSession", {});
      same(
        [typeof session?.signature, session?.vitessSession.autocommit],
        ["string", true],
        "the session",
      );
    }),
    withSession(
      target,
      "a session keeps its variables, and no other sees them",
      async (session, table) => {
        await session.run(`set @${table} = 'set'`);
        same(await session.value(`select @${table}`), "set", "its own value");
        same(await new Session(target).value(`select @${table}`), "", "another session's value");
      },
    ),
    withConnection(
      "a session keeps its temporary tables and advisory locks",
      async ({ ground }) => {
        const session = new Session(target);
        const name = uniqueName(ground);
        await session.run(`create temporary table ${name} (id int primary key)`);
        await session.run(`drop temporary table ${name}`);
        await session.run(`select get_lock('${name}', 0)`);
        same(
          await session.value(`select release_lock('${name}')`),
          "1",
          "the result of release_lock",
        );
      },
    ),
    withSession(
      target,
      "a session refuses a second request while one runs",
      async (session, table) => {
        const query = `select sleep(2) from ${table}`;
        const replies = await Promise.all([session.send(query), session.send(query)]);
        matches(
          replies.find(({ error }) => error)?.error?.message,
          /session already in use/,
          "the message",
        );
      },
    ),
    withTable("closing a request ends its statement", async ({ connection, run, words }, table) => {
      const isLocked = async (): Promise<boolean> =>
        await new Session(target).value(`select id from ${table} for update skip locked`) === "";
      await run(`insert into ${table} values (1, 'a', 1)`);
      void run(`update ${table} set n = (${words.sleeps}) where id = 1`).catch(() => {});
      await until(isLocked, { ...POLLING, what: "the statement to lock its row" });
      connection.destroy();
      await until(async () => !await isLocked(), { ...POLLING, what: "the statement to end" });
    }),
    assume("use @replica leads to a read-only server", async () => {
      const session = new Session(target);
      await session.run("use @replica");
      check(
        session.state?.vitessSession.targetString?.endsWith("@replica") === true,
        "the session has the target",
      );
      const { error, result } = await session.send("select @@global.read_only");
      if (error?.message.includes("no healthy tablet")) {
        throw new NotTried("the branch has no replica");
      }
      same([error, result?.rows?.[0]?.values], [undefined, btoa("1")], "the reply");
    }),
  ];
}
