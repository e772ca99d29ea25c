/**
 * Checks of whole clients on a primary and its replica. An ordinary role cannot hold a replica back, so they meet only the
 * lag that it has by itself. Each request gets a new client, as in a fresh isolate.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../mod.ts";
import type { Connector, Inspection } from "../../../src/ports/connector.ts";
import { check, same } from "../../adapters/contract/check.ts";
import { LIMIT, type Stage, withTable } from "../../adapters/contract/connector/stage.ts";
import { until } from "../../support/cluster/wait.ts";
import { assume, type Check, NotTried } from "./assumptions/assumption.ts";

const REPLICA = "db2";
const POLLING = { everyMs: 500, timeoutMs: 15_000 };
const MAX_LAG_MS = 500;
const WITHIN_LAG = {
  readPreference: { mode: "secondaryPreferred", maxLagMs: MAX_LAG_MS },
} as const;
const WRITES = 10;

type Pair = readonly [primary: Connector, replica: Connector];

/** What a read has found. */
interface Seen {
  readonly rows: number;
  readonly servedBy: string;
}

async function withClient<T>(pair: Pair, work: (db: Holdfast) => Promise<T>): Promise<T> {
  await using db = connect(pair.map((connector) => connector.renew?.() ?? connector), {
    readPreference: "secondaryPreferred",
    alerts: false,
    warnings: false,
  });
  return await work(db);
}

/** The others would pass on two primaries, so they need this one to pass first. */
export function leadsToReplica(pair: Pair): Check {
  return assume("the second URL leads to a replica of the first", async () => {
    const [first, second] = [await inspect(pair[0]), await inspect(pair[1])];
    same(second.role, "replica", "its role");
    same(second.system, first.system, "its system identifier");
  });
}

async function inspect(connector: Connector): Promise<Inspection> {
  const connection = await connector.connect(LIMIT);
  try {
    return await connection.inspect();
  } finally {
    await connection.close();
  }
}

export function replicaChecks(pair: Pair): Check[] {
  return [measuresLag(pair), limitsLag(pair), readsOwnWrites(pair), returnsToReplica(pair)];
}

function withReplicatedTable(
  name: string,
  play: (stage: Stage, table: string) => Promise<void>,
): Check {
  const { run } = withTable(name, play);
  const reason = "with a publication the tables are unlogged, and no replica has their rows";
  return {
    name,
    run: (ground) => ground.isUnlogged ? Promise.reject(new NotTried(reason)) : run(ground),
  };
}

const insert = (table: string, id: number) => `insert into ${table} (id, word) values (${id}, '')`;

async function read(db: Holdfast, table: string, options = {}): Promise<Seen> {
  const { rows, servedBy } = await db.query(`select id from ${table}`, [], options);
  return { rows: rows.length, servedBy };
}

function measuresLag(pair: Pair): Check {
  return assume("lag: it is measured, and a replica within maxLagMs serves reads", async () => {
    const readPreference = { mode: "secondaryPreferred", maxLagMs: 10_000 } as const;
    await withClient(pair, async (db) => {
      const { servedBy } = await db.query("select 1", [], { readPreference });
      const isKnown = db.stats().endpoints[1]?.lagMs !== undefined;
      if (!isKnown && pair[1].dialect === "mysql") {
        same(servedBy, "db1", "the server while the lag is unknown");
        throw new NotTried(
          "the replica's password cannot read the lag, so the primary serves them",
        );
      }
      check(isKnown, "the replica's lag is known");
      same(servedBy, REPLICA, "the server");
    });
  });
}

export function limitsLag(pair: Pair): Check {
  return withReplicatedTable("lag: a read with maxLagMs has all older writes", async (...given) => {
    const [{ run }, table] = given;
    await run(insert(table, 0));
    // The other writes make the first one three times as old as the limit.
    for (let id = 1; id <= WRITES; id++) {
      await sleep(3 * MAX_LAG_MS / WRITES);
      await run(insert(table, id));
    }
    const { rows } = await withClient(pair, (db) => read(db, table, WITHIN_LAG));
    check(rows > 0, "the read has the first write");
  });
}

/** Answers one request of a visitor. */
function visit(
  pair: Pair,
  cookie: string,
  work: (db: Holdfast) => Promise<unknown>,
): Promise<Response> {
  return withClient(pair, (db) => {
    const respond: (request: Request) => Promise<Response> = async () =>
      Response.json(await work(db));
    const handler = sessionPerRequest(db, respond, { bookmark: "cookie" });
    return handler(new Request("https://check.invalid/", { headers: { cookie } }));
  });
}

async function cookieOfWrite(pair: Pair, text: string): Promise<string> {
  const { headers } = await visit(pair, "", async (db) => (await db.query(text)).rowsAffected);
  const [cookie = ""] = headers.get("set-cookie")?.split(";") ?? [];
  check(cookie !== "", "the response to a write sets a cookie");
  return cookie;
}

async function readWith(pair: Pair, cookie: string, table: string): Promise<Seen> {
  return await (await visit(pair, cookie, (db) => read(db, table))).json() as Seen;
}

export function readsOwnWrites(pair: Pair): Check {
  return withReplicatedTable("cookie: the next request sees the write", async (_, table) => {
    for (let id = 1; id <= WRITES / 2; id++) {
      const cookie = await cookieOfWrite(pair, insert(table, id));
      same((await readWith(pair, cookie, table)).rows, id, "the number of rows");
    }
  });
}

function returnsToReplica(pair: Pair): Check {
  const name = "cookie: the replica serves the read once it has the write";
  return withReplicatedTable(name, async (_, table) => {
    const cookie = await cookieOfWrite(pair, insert(table, 1));
    if (/=hf1\.t(?:\.|$)/.test(cookie)) {
      throw new NotTried("the database reports no position, so the primary serves it");
    }
    const { rows } = await until(async () => {
      const seen = await readWith(pair, cookie, table);
      return seen.servedBy === REPLICA && seen;
    }, { ...POLLING, what: "a read at the replica" });
    same(rows, 1, "the number of rows");
  });
}
