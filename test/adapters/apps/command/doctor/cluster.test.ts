/** A primary and two replicas: each finding is right, and is gone once its advice was followed. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { run } from "../process.ts";
import { asRole, examined, follow } from "./run-doctor.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PASSWORD = "correct horse";

describe.skipIf(missing)(`holdfast doctor and a cluster ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let urls: readonly string[];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2, auth: "scram-sha-256", password: PASSWORD });
    // What a failover lacks shows only to a role that may carry one out.
    await cluster.grant(failoverGrants());
    urls = cluster.nodes.map((node) => node.url());
  });
  afterAll(() => cluster?.stop());

  /** As another role. */
  const urlsOf = (role: string): readonly string[] => urls.map((url) => asRole(role, url));

  test("reports the roles and missing failover settings, which its commands then fix", async () => {
    const before = await examined(urls);
    expect(before.exitCode).toBe(0);
    const roles = before.inspections.map((one) => "servers" in one && one.servers[0].role.role);
    expect(roles).toEqual(["primary", "replica", "replica"]);
    expect(before.open).toEqual(["asynchronous", "no-way-back"]);
    await follow(before, "asynchronous", cluster.primary);
    await follow(
      before,
      "no-way-back",
      cluster.primary,
      (text) =>
        text.replace("user=…", "user=postgres").replace("password=…", `password=\\'${PASSWORD}\\'`)
          .replace("'host", "E'host"),
    );
    const after = await examined(urls);
    expect([after.exitCode, after.open]).toEqual([0, []]);
    expect(after.notes).toEqual(["reads-and-writes", "can-fail-over", "room"]);
  });

  test("prints the grants that an ordinary role needs for a failover", async () => {
    await cluster.primary.query(`create role "Ann's" login password '${PASSWORD}'`);
    await cluster.waitCaughtUp();
    const before = await examined(urlsOf("Ann's"));
    expect([before.exitCode, before.open]).toEqual([0, []]);
    expect(before.notes).toEqual([
      "reads-and-writes",
      "failover-rights",
      "statistics-grant",
      "room",
    ]);
    await follow(before, "statistics-grant", cluster.primary);
    await cluster.waitCaughtUp();
    expect((await examined(urlsOf("Ann's"))).notes).not.toContain("statistics-grant");
    await follow(before, "failover-rights", cluster.primary);
    await cluster.waitCaughtUp();
    expect((await examined(urlsOf("Ann's"))).notes).toContain("can-fail-over");
  });

  test("reports no-primary given only replicas, and unnamed-replicas given only the primary", async () => {
    const [primary = "", ...replicas] = urls;
    const headless = await examined(replicas);
    expect([headless.exitCode, headless.open]).toEqual([1, ["no-primary"]]);
    const alone = await examined(primary);
    expect([alone.exitCode, alone.open]).toEqual([0, ["unnamed-replicas"]]);
    expect(alone.findings[0]?.says).toContain("has 2 replicas");
  });

  test("reports pools that together exceed the connection limit, and advises a size that fits", async () => {
    const many = await examined(urls, { processes: 20 });
    expect([many.exitCode, many.open]).toEqual([1, ["too-many-connections"]]);
    const [command = ""] = many.findings[0]?.commands ?? [];
    const fits = /max: (\d+)/.exec(command)?.[1] ?? "";
    expect((await examined(urls, { processes: 20, pool: Number(fits) })).open).toEqual([]);
    expect((await examined(urls, { processes: 500 })).open).toEqual(["too-many-processes"]);
  });

  test("reports a read-only primary, which its commands make writable", async () => {
    await cluster.primary.query("alter system set default_transaction_read_only = on");
    await cluster.primary.query("select pg_reload_conf()");
    const before = await examined(urls);
    expect([before.exitCode, before.open]).toEqual([1, ["read-only"]]);
    await follow(before, "read-only", cluster.primary);
    expect((await examined(urls)).open).toEqual([]);
  });

  test("reports a paused replica, and a replica disconnected from the primary", async () => {
    const [one, two] = cluster.replicas;
    if (one === undefined || two === undefined) throw new Error("Two replicas were started");
    await one.query("select pg_wal_replay_pause()");
    const paused = await examined(urls);
    expect([paused.exitCode, paused.open]).toEqual([1, ["paused"]]);
    await follow(paused, "paused", one);
    await two.query("alter system set primary_conninfo = 'host=127.0.0.1 port=1'");
    await two.query("select pg_reload_conf()");
    await until(async () => (await two.query("select from pg_stat_wal_receiver")).length === 0, {
      what: "replica2 to lose its primary",
    });
    const cut = await examined(urls);
    expect([cut.exitCode, cut.open]).toEqual([1, ["no-changes"]]);
    expect(cut.findings[0]?.servers).toEqual([`127.0.0.1:${two.port}`]);
    await cluster.follow(two, cluster.primary);
  });

  test("prints no password and no control character, as text or as JSON", async () => {
    const role = "\x1b[31mred\u202e";
    await cluster.primary.query(`create role "${role}" login password '${PASSWORD}'`);
    await cluster.waitCaughtUp();
    const [url = ""] = urlsOf(role);
    const wrong = url.replace(encodeURIComponent(PASSWORD), "tr0ub4dor");
    for (const option of ["--pool=5", "--json"]) {
      const { stdout, stderr } = await run(["doctor", option, url, ...urls, wrong, `x${url}`]);
      const text = `${stdout}${stderr}`;
      expect(text).toContain("URL 6");
      expect(text).not.toMatch(/correct|horse|tr0ub4dor/);
      expect(text).not.toMatch(/[^\P{Cc}\n]|\u202e/u);
    }
  });

  test("reports two primaries after a promotion, until the promoted server rejoins", async () => {
    const [one, two] = cluster.replicas;
    if (one === undefined || two === undefined) throw new Error("Two replicas were started");
    await one.promote();
    const split = await examined(urls);
    expect(split.exitCode).toBe(1);
    expect(split.open).toContain("two-primaries");
    expect(split.findings[0]?.says).toContain(`127.0.0.1:${one.port} and`);
    await cluster.rejoin(one, cluster.primary);
    expect((await examined(urls)).open).not.toContain("two-primaries");
  });
});
