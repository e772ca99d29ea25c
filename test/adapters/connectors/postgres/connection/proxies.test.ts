/** The driver behind proxies that behave as PgCat, Supavisor and Neon's do, in front of a real server. */

import { Buffer } from "node:buffer";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startPgpool,
  whyNoCluster,
  whyNoPgpool,
} from "../../../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../../../support/cluster/pooler.ts";
import { frame } from "../messages.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Gets each message of a client, and returns what goes to the server. */
type Rewrite = (type: string, body: Buffer) => readonly Buffer[];
const PASS: Rewrite = (type, body) => [frame(type, body)];

const OWN_KEY: Rewrite = (type, body) => PASS(type, type === "K" ? Buffer.alloc(8, 7) : body);

function eachMessage(socket: Socket, take: (type: string, body: Buffer) => void): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    for (
      rest = Buffer.concat([rest, chunk]);
      rest.length >= 5 && rest.length > rest.readInt32BE(1);
    ) {
      const end = 1 + rest.readInt32BE(1);
      take(rest.toString("latin1", 0, 1), rest.subarray(5, end));
      rest = rest.subarray(end);
    }
  });
}

describe.skipIf(missing)(`behind a proxy ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => void (cluster = await startCluster({ replicas: 0 })));
  afterAll(() => cluster?.stop());

  const open = (url: string): Holdfast =>
    createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector: postgres(url) }],
      pool: { max: 1 },
    });

  /** `rewriter` is called for each connection. */
  async function behind(
    rewriter: () => Rewrite,
    work: (db: Holdfast) => Promise<void>,
    answerer: (rewrite: Rewrite) => Rewrite = () => OWN_KEY,
  ): Promise<void> {
    const proxy = createServer({ noDelay: true }, (client) => {
      const server = connect({ port: cluster.primary.port, host: "127.0.0.1", noDelay: true });
      const rewrite = rewriter();
      const answer = answerer(rewrite);
      for (const [one, other] of [[client, server], [server, client]] as const) {
        one.on("error", () => {}).on("close", () => other.destroy());
      }
      eachMessage(
        server,
        (type, body) => client.write(Buffer.concat(answer(type, body))),
      );
      client.once("data", (startup: Buffer) => {
        server.write(startup);
        eachMessage(client, (type, body) => server.write(Buffer.concat(rewrite(type, body))));
      });
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    const url = new URL(cluster.primary.url());
    url.port = String((proxy.address() as AddressInfo).port);
    const db = open(url.href);
    try {
      await work(db);
    } finally {
      await db.close();
      proxy.close();
    }
  }

  async function preparedAfterThreeRuns(db: Holdfast): Promise<unknown> {
    for (const n of [1, 2, 3]) await db.query("select $1::int as marker", [n]);
    const text =
      "select count(*)::int as n from pg_prepared_statements where statement like '%as mark' || 'er%'";
    return (await db.query(text)).rows[0]?.["n"];
  }

  test("statements are prepared if the proxy passes the session through", async () => {
    await behind(() => PASS, async (db) => expect(await preparedAfterThreeRuns(db)).toBe(1));
  });

  test.skipIf(whyNoPooler())(
    "PgBouncer is not treated as a pass-through proxy, even with a new server session",
    async () => {
      await using pooler = await startPooler(cluster, { mode: "transaction", size: 1 });
      await using db = open(pooler.url());
      expect(await preparedAfterThreeRuns(db)).toBe(0);
    },
  );

  test("a statement is described even if the proxy buffers until Sync and drops Flush", async () => {
    const holding = (): Rewrite => {
      const held: Buffer[] = [];
      return (type, body) => {
        if (type !== "H") held.push(frame(type, body));
        return "PBDECH".includes(type) ? [] : held.splice(0);
      };
    };
    await behind(holding, async (db) => {
      const { rows } = await db.query("select $1::jsonb as v", [{ a: 1 }], { timeoutMs: 10_000 });
      expect(rows).toEqual([{ v: { a: 1 } }]);
    });
  });

  test("a session keeps its settings if the proxy passes for a server, and commits each statement by itself", async () => {
    // For each connection, whether each coming ReadyForQuery answers a Sync of the proxy's own.
    const added = new Map<Rewrite, boolean[]>();
    const splitting = (): Rewrite => {
      const own: boolean[] = [];
      const rewrite: Rewrite = (type, body) => {
        if ("ESQ".includes(type)) own.push(type === "E");
        return [frame(type, body), ...type === "E" ? [frame("S", Buffer.alloc(0))] : []];
      };
      added.set(rewrite, own);
      return rewrite;
    };
    await behind(
      splitting,
      async (db) => {
        const { rows } = await db.session({ settings: { "app.tenant": "Ann" } }).query(
          "select current_setting($1) as tenant",
          ["app.tenant"],
        );
        expect(rows).toEqual([{ tenant: "Ann" }]);
      },
      (rewrite) => (type, body) =>
        type === "Z" && added.get(rewrite)?.shift() ? [] : PASS(type, body),
    );
  });

  describe("that answers a statement with the failure of its own login, as Supavisor does", () => {
    const fatal = (code: string, message: string): Buffer =>
      frame("E", Buffer.from(`SFATAL\0C${code}\0M${message}\0\0`));
    const NO_SERVER = fatal("08006", "Failed to connect to database: {:error, :econnrefused}");

    /** The answer to the first write is replaced. With `isRun`, the server has committed it. */
    async function writeThrough(
      refusal: Buffer,
      isRun: boolean,
    ): Promise<{ executed: unknown; stored: unknown }> {
      await cluster.primary.query("drop table if exists refused; create table refused (n int)");
      await cluster.primary.query("grant all on refused to public");
      let state = "armed";
      let executed: unknown;
      const requests = (): Rewrite => (type, body) => {
        if (state !== "armed" || !body.includes("insert into refused")) return PASS(type, body);
        state = "refusing";
        const text = body.toString("latin1").replace("values (1)", "select 1 where false");
        return PASS(type, isRun ? body : Buffer.from(text, "latin1"));
      };
      const answers = (): Rewrite => (type, body) => {
        if (state !== "refusing") return OWN_KEY(type, body);
        if (type !== "Z") return [];
        state = "over";
        return [refusal];
      };
      await behind(requests, async (db) => {
        await db.query("select 1");
        executed = await db.query("insert into refused values (1)")
          .then(() => "yes", (error) => error.executed);
      }, answers);
      expect(state).toBe("over");
      return { executed, stored: (await cluster.primary.query("table refused")).length };
    }

    test.each([
      ["08006", NO_SERVER],
      ["57P03", fatal("57P03", "the database system is starting up")],
      ["53300", fatal("53300", "sorry, too many clients already")],
    ])("the write is sent again after %s", async (_, refusal) => {
      expect(await writeThrough(refusal, false)).toEqual({ executed: "yes", stored: 1 });
    });

    test.each([
      ["3D000", 'database "shop" does not exist'],
      ["42501", 'permission denied for database "shop"'],
      ["57P01", "terminating connection due to administrator command"],
      ["08006", "connection to database lost"],
    ])(
      "the write stays ambiguous after %s, which a running statement gets too",
      async (code, text) => {
        expect(await writeThrough(fatal(code, text), true)).toEqual({
          executed: "unknown",
          stored: 1,
        });
      },
    );

    test("a session's write is not sent again if the query for its position finds no server", async () => {
      await cluster.primary.query("create table placed (n int); grant all on placed to public");
      let state = "armed";
      const answers = (): Rewrite => (type, body) => {
        if (state === "armed" && type === "C" && body.includes("INSERT")) state = "written";
        else if (state === "written" && type === "Z") state = "committed";
        else if (state === "committed") {
          state = "over";
          return [NO_SERVER];
        }
        return OWN_KEY(type, body);
      };
      await behind(() => PASS, async (db) => {
        const session = db.session();
        await session.query("insert into placed values (1)");
        await session.bookmark();
        await session.query("select 1");
      }, answers);
      expect(state).toBe("over");
      expect(await cluster.primary.query("table placed")).toHaveLength(1);
    });
  });

  test("a write without a result is no success", async () => {
    const dropping = (): Rewrite => (type, body) =>
      type === "C" && body.includes("CREATE") ? [] : PASS(type, body);
    await behind(() => PASS, async (db) => {
      await expect(db.query("create table unanswered ()")).rejects.toMatchObject({
        executed: "unknown",
      });
    }, dropping);
  });

  test("a write is not sent again if its type check has run in another session", async () => {
    const elsewhere = (): Rewrite => (type, body) =>
      PASS(
        type,
        Buffer.from(body.toString("latin1").replace("name = 'hf", "name = 'xx"), "latin1"),
      );
    await behind(elsewhere, async (db) => {
      await db.query("create table debits (amount int)");
      await expect(db.query("insert into debits values ($1)", [10])).rejects.toMatchObject({
        executed: "unknown",
      });
      await db.query("insert into debits values ($1)", [20]);
      expect((await db.query("table debits")).rows).toEqual([{ amount: 20 }]);
    }, () => PASS);
  });

  test.each([["short", 0], ["long", 20_000]])(
    "a client has at most 100 prepared statements, and 1 MB of them: %s texts",
    async (_, length) => {
      const most = { count: 0, bytes: 0 };
      const counting = (): Rewrite => {
        const sizes = new Map<string, number>();
        return (type, body) => {
          const [name = ""] = body.toString("latin1", type === "C" ? 1 : 0).split("\0");
          if (type === "C") sizes.delete(name);
          if (type === "P" && name !== "") sizes.set(name, body.length + 5);
          most.count = Math.max(most.count, sizes.size);
          most.bytes = Math.max(
            most.bytes,
            [...sizes.values()].reduce((sum, size) => sum + size, 0),
          );
          return PASS(type, body);
        };
      };
      await behind(counting, async (db) => {
        for (let run = 0; run < 450; run++) {
          const n = run % 150;
          const { rows } = await db.query(`select ${n} + $1::int as n -- ${"⚓".repeat(length)}`, [
            1,
          ]);
          expect(rows).toEqual([{ n: n + 1 }]);
          if (length > 0) {
            await db.query(`select ${n} + $1::int as n -- ${"⚓".repeat(length)}`, [1]);
          }
        }
      });
      expect(most.count).toBeGreaterThan(10);
      expect(most.count).toBeLessThanOrEqual(100);
      expect(most.bytes).toBeLessThan(1_000_000);
    },
  );
});

test.skipIf(missing ?? whyNoPgpool())("pgpool-II's refusal of a login is no outage", async () => {
  await using cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
  await using pgpool = await startPgpool(cluster);
  for (const wrong of [{ password: "wrong" }, { username: "nobody" }]) {
    const { href } = Object.assign(new URL(pgpool.url()), wrong);
    await using db = createHoldfast({ endpoints: [{ id: "a", connector: postgres(href) }] });
    await expect(db.query("select 1")).rejects.toMatchObject({ kind: "misconfigured" });
  }
});
