import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { connect, neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import { RetryStrategy } from "../../../../../mod.ts";
import { ORDINARY, until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { failing, LIMIT } from "../outcome.ts";
import { HostedDouble, NEON } from "./hosted-double.ts";

const PLANETSCALE = "eu-1.pg.psdb.cloud";

describe.skipIf(whyNoCluster())("over Neon's WebSocket", () => {
  const hosted = new HostedDouble();
  beforeAll(async () => {
    const { primary } = hosted.cluster;
    const file = join(primary.data, "pg_hba.conf");
    const rules = ["md5", "trust"].map((method) =>
      `host all by_${method} 127.0.0.1/32 ${method}\n`
    );
    writeFileSync(file, rules.join("") + readFileSync(file, "utf8"));
    await primary.query("select pg_reload_conf()");
    await primary.query(
      `do $$ begin create role by_trust login; set local password_encryption = md5;
      create role by_md5 login password 'pw'; end $$`,
    );
  });

  test("the login at Neon takes one round trip", async () => {
    await using db = connect(hosted.options());
    await db.transaction((tx) => tx.query("select 1"));
    expect(hosted.double.frames.slice(0, 2).map(String))
      .toEqual([expect.stringContaining("pw\0"), expect.stringContaining("begin")]);
  });

  describe.each([ORDINARY, "by_md5", "by_trust"])("the login of %s", (user) => {
    async function logIn(host: string): Promise<void> {
      hosted.double.login = "wsproxy";
      await using db = connect(hosted.options(host, user), {
        execution: { retry: RetryStrategy.none() },
      });
      const text = "select current_user as user";
      expect((await db.transaction((tx) => tx.query(text))).rows).toEqual([{ user }]);
      expect((await db.query(text)).rows).toEqual([{ user }]);
    }

    test("needs no option at PlanetScale, and sends no cleartext password", async () => {
      await logIn(PLANETSCALE);
      expect([...hosted.asked].toSorted()).toEqual([
        `https://${PLANETSCALE}/sql`,
        `wss://${PLANETSCALE}/v2?address=${PLANETSCALE}:5432`,
      ]);
      expect(hosted.double.sockets).toBe(1);
      expect(hosted.double.frames.join()).not.toContain("pw\0");
    });

    test("starts again if a host of Neon's does not ask for cleartext", async () => {
      await logIn(NEON);
      expect(hosted.double.sockets).toBe(2);
    });
  });

  test.each(["r=", "v="])("a SCRAM login is refused if the server's %s is wrong", async (field) => {
    hosted.double.login = "wsproxy";
    class Altered extends WebSocket {
      constructor(url: string) {
        super(url);
        this.addEventListener("message", ({ data }) => {
          const bytes = Buffer.from(data as ArrayBuffer);
          if (bytes.toString("latin1", 9, 11) === field) bytes.write("!", 11);
        });
      }
    }
    const connection = await neon({ ...hosted.double.options(), webSocket: Altered }).connect(
      LIMIT,
    );
    expect(await failing(connection, "begin")).toMatchObject({
      code: "SASL_SIGNATURE_MISMATCH",
      phase: "connecting",
    });
  });

  test("listen() delivers notifications, also after a reconnect", async () => {
    await using db = connect(hosted.options());
    const heard: string[] = [];
    const subscription = await db.listen("jobs", (payload) => void heard.push(payload), {
      onListen: ({ mayHaveMissed }) => mayHaveMissed && heard.push("again"),
    });
    for (
      const step of [
        () => db.query("notify jobs, 'a'"),
        () => Promise.resolve(hosted.double.cutUpstreams()),
        () => db.query("notify jobs, 'b'"),
      ]
    ) {
      const { length } = heard;
      await step();
      await until(() => heard.length > length, { what: "the listener" });
    }
    expect([heard, hosted.double.sockets]).toEqual([["a", "again", "b"], 2]);
    await subscription.unlisten();
    await hosted.untilOpen(0);
  });

  test("listen() waits for a compute that needs several connect timeouts to wake up", async () => {
    const awake = until(() => hosted.double.sockets > 3, { what: "further attempts" });
    hosted.double.upgrade = { awake };
    hosted.double.fault = { kind: "asleep", awake };
    await using db = connect(hosted.options(), {
      execution: { timeout: { connectionMs: 150 } },
      // No probe fails meanwhile, so only the WebSocket shows that the compute is there.
      probe: { timeoutMs: 10_000 },
    });
    expect((await db.listen("jobs", () => {})).channel).toBe("jobs");
  });

  test.each([NEON.replace(".", "-pooler."), `${PLANETSCALE}:6432`])(
    "listen() is refused at %s",
    async (host) => {
      await using db = connect(hosted.options(host));
      await expect(db.listen("jobs", () => {})).rejects.toThrow('without "-pooler"');
      expect(hosted.double.sockets).toBe(0);
    },
  );

  test("a stream yields the rows before an error", async () => {
    await using db = connect(hosted.options());
    const rows: unknown[] = [];
    const reading = async (): Promise<void> => {
      for await (const row of db.stream("select 1 / (30 - n) from generate_series(1, 50) n")) {
        rows.push(row);
      }
    };
    await expect(reading()).rejects.toMatchObject({ sqlState: "22012" });
    expect(rows).toHaveLength(29);
  });

  test("holdfast/pg returns the result of each statement of a script, and its notices", async () => {
    await using db = connect(hosted.options());
    const pool = new Pool(db);
    expect(await pool.query("create table s (n int); insert into s values (1), (2); table s"))
      .toMatchObject([
        { command: "CREATE", rowCount: null },
        { command: "INSERT", rowCount: 2 },
        {
          command: "SELECT",
          rows: [{ n: 1 }, { n: 2 }],
          fields: [{ columnID: 1, dataTypeSize: 4 }],
        },
      ]);
    await expect(pool.query("delete from s; select 1 / 0")).rejects.toMatchObject({
      code: "22012",
    });
    const client = await pool.connect();
    const notices: unknown[] = [];
    client.on("notice", ({ message }) => notices.push(message));
    expect(await client.query("do $$ begin raise notice 'a'; end $$; table s")).toMatchObject([{
      command: "DO",
    }, { rowCount: 2 }]);
    expect(notices).toEqual(["a"]);
    client.release();
    await pool.end();
  });
});
