import { Client } from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { LIMIT, withConnection } from "../../adapters/contract/connector/stage.ts";
import {
  type Cluster,
  ORDINARY,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../support/cluster/mod.ts";
import { type Ended, start } from "./command.ts";
import { removeObjects } from "./database.ts";
import { leadsToReplica, limitsLag, readsOwnWrites } from "./replica-checks.ts";
import { runCheck } from "./run-check.ts";

const PASSWORD = "Zq7-hidden-9xK";
/** The last two resemble the command's own: another run may be using them. */
const TABLES = ["users", "contract_1", "holdfast_check_0123456789abcdef_1"];

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`test:hosted on PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    // The command logs in some 300 times.
    const settings = { scram_iterations: "1" };
    cluster = await startCluster({
      replicas: 1,
      auth: "scram-sha-256",
      password: PASSWORD,
      settings,
    });
    for (const table of TABLES) {
      await cluster.primary.migrate(`create table ${table} as select 1 as id`);
    }
  });
  afterAll(() => cluster?.stop());

  const replica = () => cluster.replicas[0] as Cluster["primary"];

  async function startNeon(node = cluster.primary): Promise<Double> {
    const double = await startDouble(node.port);
    double.login = "neon";
    double.reusesConnections = true;
    return double;
  }

  async function expectNoTrace({ output }: Pick<Ended, "output">): Promise<void> {
    const objects = await cluster.primary.query(
      `select relname as name from pg_class where relowner = '${ORDINARY}'::regrole
      union all select proname from pg_proc where proowner = '${ORDINARY}'::regrole order by name`,
    );
    expect(objects.map(({ name }) => name)).toEqual(TABLES.toSorted());
    expect(await cluster.primary.query("table users")).toEqual([{ id: 1 }]);
    expect(output).not.toContain(PASSWORD);
  }

  /** Runs the command beside a transaction of the same role, which has to survive. */
  async function passesBesideAnother(
    url: string,
    more: Record<string, string> = {},
  ): Promise<Ended> {
    const other = new Client(url);
    await other.connect();
    try {
      await other.query("begin; lock table users in exclusive mode");
      const ended = await start({
        HOLDFAST_HOSTED_URL: url,
        ...more,
        PGOPTIONS: "-c default_transaction_read_only=on",
      }).ended;
      await other.query("commit");
      expect(ended.failed, `${ended.output}`).toEqual([]);
      expect(ended.code).toBe(0);
      await expectNoTrace(ended);
      return ended;
    } finally {
      await other.end();
    }
  }

  test("runs the whole contract as an ordinary role, over TCP and Neon's stand-in", async () => {
    await using double = await startNeon();
    await using ofReplica = await startNeon(replica());
    const { rows } = await passesBesideAnother(cluster.primary.url(), {
      HOLDFAST_HOSTED_SQL_URL: double.options().sqlUrl,
      HOLDFAST_HOSTED_REPLICA_URL: replica().url(),
      HOLDFAST_HOSTED_REPLICA_SQL_URL: ofReplica.options().sqlUrl,
    });
    expect(rows).toEqual([
      expect.stringMatching(/\| local \|.*holdfast\/postgres.*Contract: \d{3} passed\. /),
      expect.stringMatching(/\| local \|.*holdfast\/neon.*Contract: \d{3} passed\. /),
    ]);
    for (const row of rows) expect(row).toContain("Replica: 5 passed |");
  });

  describe("the checks of a replica", () => {
    const run = (make: typeof limitsLag, second: Connector) => {
      const connector = postgres(cluster.primary.url());
      return runCheck(make([connector, second]), { connector, refused: connector });
    };

    test("refuse a second URL of the primary", async () => {
      await expect(run(leadsToReplica, postgres(cluster.primary.url()))).rejects.toThrow(
        "its role",
      );
    });

    test("pass on a replica that is behind, because the primary serves the reads", async () => {
      await replica().query("select pg_wal_replay_pause()");
      try {
        for (const make of [limitsLag, readsOwnWrites]) {
          await expect(run(make, postgres(replica().url()))).resolves.toBeUndefined();
        }
      } finally {
        await replica().query("select pg_wal_replay_resume()");
      }
    });
  });

  test.skipIf(whyNoPooler())("ends no idle session behind a transaction pooler", async () => {
    await using pooler = await startPooler(cluster, { mode: "transaction" });
    const { output } = await passesBesideAnother(pooler.url());
    expect(output.match(/^not tried +(?:onLost|lost):/gm)).toHaveLength(2);
  });

  test("fails on a Neon that ignores a batch's read-only mode", async () => {
    await using double = await startNeon();
    const answer = double.answer.bind(double);
    double.answer = (request, response) => {
      delete request.headers["neon-batch-read-only"];
      return answer(request, response);
    };
    const url = cluster.primary.url();
    const { sqlUrl } = double.options();
    const ended = await start(
      { HOLDFAST_HOSTED_URL: url, HOLDFAST_HOSTED_SQL_URL: sqlUrl },
      "npm run test:hosted -- neon",
    ).ended;
    expect(ended.failed).toContain("batch: writes nothing when it is read-only");
    expect(ended.failed).toContain("HTTP: headers set a batch's transaction mode");
    expect(ended).toMatchObject({ code: 1, rows: [expect.stringContaining("**1 failed**")] });
    await expectNoTrace(ended);
  });

  test("removes a table that is being created at Ctrl-C", async () => {
    const { primary } = cluster;
    await primary.query(
      `create function wait_for_users() returns event_trigger language plpgsql as 'begin perform from users; end';
      create event trigger wait on ddl_command_end execute function wait_for_users()`,
    );
    const other = new Client(primary.url());
    await other.connect();
    await other.query("begin; lock table users");
    const running = start({ HOLDFAST_HOSTED_URL: primary.url() }, "npm run test:hosted");
    await until(
      async () => (await primary.query("select 1 from pg_locks where not granted")).length > 0,
      { what: "CREATE TABLE to wait", timeoutMs: 60_000 },
    );
    running.interrupt();
    await other.end();
    const ended = await running.ended;
    await primary.query("drop function wait_for_users cascade");
    expect(ended).toMatchObject({
      failed: [],
      rows: [],
      output: expect.stringContaining("Nothing named"),
    });
    expect(ended.code).not.toBe(0);
    await expectNoTrace(ended);
  });

  test("publishes no table, and needs no right to end sessions", async () => {
    const { primary } = cluster;
    await primary.query(`create publication everything for all tables;
      revoke execute on function pg_terminate_backend from public;
      create function refuse_published() returns event_trigger language plpgsql
        as 'begin assert (select count(*) from pg_publication_tables) = ${TABLES.length}; end';
      create event trigger refuse on ddl_command_end execute function refuse_published()`);
    try {
      const { output } = await passesBesideAnother(primary.url(), {
        HOLDFAST_HOSTED_REPLICA_URL: replica().url(),
      });
      expect(output.match(/^not tried +(?:lag|cookie):.*unlogged/gm)).toHaveLength(3);
      expect(output).toMatch(/^not tried +lost: during COMMIT/m);
    } finally {
      await primary.query(`drop function refuse_published cascade; drop publication everything;
        grant execute on function pg_terminate_backend to public`);
    }
  });

  test("removes the tables and functions that a failed case has left", async () => {
    const prefix = "holdfast_check_ffffffffffffffff_";
    await cluster.primary.migrate(`create table ${prefix}1 (id int primary key);
      create function ${prefix}1_slow() returns trigger language plpgsql as 'begin end';
      create trigger slow after insert on ${prefix}1 execute function ${prefix}1_slow()`);
    await expect(removeObjects(postgres(cluster.primary.url()), prefix)).resolves.toBeUndefined();
    await expectNoTrace({ output: "" });
  });

  test("a check that times out loses its connections", async () => {
    const connector = postgres(cluster.primary.url());
    const connection = await connector.connect(LIMIT);
    const connected = { ...connector, connect: () => Promise.resolve(connection) };
    const hangs = withConnection("hangs", () => new Promise(() => {}));
    await expect(runCheck({ ...hangs, timeoutMs: 1 }, { connector: connected, refused: connector }))
      .rejects.toThrow("No result");
    expect(connection.usable).toBe(false);
  });

  test.each([
    ["a wrong password", (url: string) => url.replace(PASSWORD, `${PASSWORD}x`)],
    ["a read-only role", (url: string) => `${url}?default_transaction_read_only=on`],
  ])("stops at the first failure with %s", async (_, change) => {
    const ended = await start({ HOLDFAST_HOSTED_URL: change(cluster.primary.url()) }).ended;
    expect(ended).toMatchObject({ code: 1, failed: [expect.any(String)], rows: [] });
    await expectNoTrace(ended);
  });
});
