/** A lone server: directly, behind PgBouncer in each mode, asleep, and by all sorts of wrong addresses. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { closeAtOnce, openGate, passTo, refuseLogin } from "../../../connectors/postgres/gate.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  startProxy,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../../support/cluster/mod.ts";
import { run } from "../process.ts";
import { examined, follow } from "./run-doctor.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);
const noPooler = missing ?? whyNoPooler();

describe.skipIf(missing)(`holdfast doctor and a single server ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let url: string;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    url = cluster.primary.url();
  });
  afterAll(() => cluster?.stop());

  test("a healthy server yields only notes and exit code 0", async () => {
    const { exitCode, open, notes } = await examined(url);
    expect([exitCode, open, notes]).toEqual([0, [], ["alone", "room"]]);
    const { code, stdout } = await run(["doctor", "--json", "--processes", "9", url]);
    expect([code, JSON.parse(stdout)]).toMatchObject([0, {
      servers: [{ server: `127.0.0.1:${cluster.primary.port}`, role: "primary", timeline: 1 }],
      findings: [{ code: "alone", level: "note" }],
    }]);
  });

  test("reads URLs from environment variables, by default from DATABASE_URL", async () => {
    const [port, environment] = [cluster.primary.port, { DATABASE_URL: url, COPY_URL: url }];
    const usual = await run(["doctor"], environment);
    expect([usual.code, usual.stdout]).toEqual([0, expect.stringContaining("No problems found.")]);
    const named = await run(["doctor", "DATABASE_URL", "COPY_URL"], environment);
    expect(named.stdout).toContain(`127.0.0.1:${port} and 127.0.0.1:${port} are one server`);
    const unset = await run(["doctor"]);
    expect([unset.code, unset.stderr]).toEqual([2, expect.stringContaining("set DATABASE_URL")]);
  });

  test.skipIf(noPooler).each(["session", "transaction"] as const)(
    "detects PgBouncer in %s mode",
    async (mode) => {
      await using pooler = await startPooler(cluster, { mode });
      const pooled = await examined(pooler.url());
      expect([pooled.exitCode, pooled.open, pooled.notes]).toEqual([0, [], [
        "alone",
        `${mode}-mode`,
        "behind-pooler",
      ]]);
      const both = await examined([pooler.url(), url]);
      expect([both.open, both.notes]).toEqual([
        [],
        ["alone", `${mode}-mode`, "by-two-ways", "room"],
      ]);
    },
  );

  test.skipIf(noPooler)(
    "reports PgBouncer in statement mode as a problem",
    async () => {
      await using pooler = await startPooler(cluster, { mode: "statement" });
      const { exitCode, open, findings } = await examined(pooler.url());
      expect([exitCode, open]).toEqual([1, ["statement-mode"]]);
      expect(findings[0]?.commands).toEqual(["pool_mode = transaction"]);
    },
  );

  test.skipIf(noPooler)("detects session mode at pool size 1, then a stopped server", async () => {
    await using lone = await startCluster({ replicas: 0 });
    await using pooler = await startPooler(lone, { mode: "session", size: 1 });
    expect((await examined(pooler.url())).notes).toContain("session-mode");
    await lone.primary.stop();
    expect((await examined(pooler.url())).open).toEqual(["no-server"]);
  });

  test("waits for a slow first connection, and reports slow-start", async () => {
    await using proxy = await startProxy(cluster.primary.port);
    await proxy.behave({ kind: "lateConnect", ms: 2_000 });
    const examining = examined(proxy.via(url));
    await until(() => proxy.accepted > 0, { what: "the first connection", timeoutMs: 60_000 });
    await proxy.behave({ kind: "pass" }, "new");
    const asleep = await examining;
    expect([asleep.exitCode, asleep.open]).toEqual([0, ["slow-start"]]);
    expect((await examined(proxy.via(url))).open).toEqual([]);
  });

  test("retries while the server is starting, and reports slow-start", async () => {
    await using gate = await openGate(refuseLogin("57P03", "the database system is starting up"));
    const address = url.replace(/:\d+\//, `:${gate.port}/`);
    const examining = examined(address);
    await until(() => gate.clients.length > 5, { what: "some logins", timeoutMs: 60_000 });
    gate.treatment = passTo(cluster.primary.port);
    const { exitCode, open } = await examining;
    expect([exitCode, open]).toEqual([0, ["slow-start"]]);
  });

  test("reports a missing database, which its command creates", async () => {
    const elsewhere = cluster.primary.url("New Shop");
    const before = await examined(elsewhere);
    expect([before.exitCode, before.open]).toEqual([3, ["no-database"]]);
    await follow(before, "no-database", cluster.primary);
    expect((await examined(elsewhere)).exitCode).toBe(0);
  });

  test("reports other-name for two URLs with one address and different databases", async () => {
    const { findings: [first] } = await examined([url, cluster.primary.url("template1")]);
    const address = `127.0.0.1:${cluster.primary.port}`;
    expect(first).toMatchObject({ code: "other-name", servers: [address] });
    expect(first?.says).toContain(`${address}/template1 leads`);
  });

  test("reports a specific finding for each kind of wrong URL, without the password", async () => {
    await using http = await openGate((client) =>
      void client.once("data", () => void client.end("HTTP/1.1 400 Bad Request\r\n\r\n"))
    );
    // MariaDB's greeting: it speaks first, and waits.
    await using mariadb = await openGate((client) =>
      void client.write("\x4a\0\0\0\x0a5.5.5-10.11.6-MariaDB\0\x08\0\0\0", "latin1")
    );
    await using balancer = await openGate(closeAtOnce);
    await using closed = await startProxy(cluster.primary.port);
    await closed.behave({ kind: "refuse" });
    const { exitCode, findings } = await examined([
      http.url,
      mariadb.url,
      balancer.url,
      closed.via(url),
      "postgres://app:secret@nowhere.invalid/shop",
      url.replace(/:[^:@]+@/, ":wrong@"),
      `${url}?sslmode=require`,
      "postgres://app:se/cret@127.0.0.1/shop",
      "mysql://app:secret@127.0.0.1/shop",
    ]);
    expect(exitCode).toBe(3);
    expect(findings.map(({ code }) => code)).toEqual([
      "no-url",
      "unknown-host",
      "refused",
      "hung-up",
      "not-postgres",
      "not-postgres",
      "login-refused",
      "no-tls",
      "mysql",
    ]);
    expect(findings.map(({ says }) => says)).toContain(
      `The service at 127.0.0.1:${mariadb.port} is MariaDB.`,
    );
    expect(JSON.stringify(findings)).not.toMatch(/secret|se\/cret|wrong/);
  });

  test("reports a server that accepts connections but never responds as silent", async () => {
    await using proxy = await startProxy(cluster.primary.port);
    await proxy.behave({ kind: "blackHole" });
    const { exitCode, open } = await examined(proxy.via(url));
    expect([exitCode, open]).toEqual([3, ["silent"]]);
  });
});
