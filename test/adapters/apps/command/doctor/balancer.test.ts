/** An ordinary role, and a primary with two replicas behind load balancers and poolers. */

import type { LookupAddress } from "node:dns";
import { connect, createServer } from "node:net";
import { once } from "node:events";
import { join } from "node:path";
import process from "node:process";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import {
  closeAtOnce,
  openGate,
  passTo,
  type Treatment,
} from "../../../connectors/postgres/gate.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
  writeOwned,
} from "../../../../support/cluster/mod.ts";
import { run } from "../process.ts";
import { examined, follow } from "./run-doctor.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** What doctor's own look-ups find; the driver's are the machine's. */
const names = vi.hoisted(() => new Map<string, LookupAddress[]>());
vi.mock("node:dns/promises", () => ({
  lookup: (host: string) => Promise.resolve(names.get(host) ?? [{ address: host, family: 4 }]),
}));

describe.skipIf(missing)(`holdfast doctor and a load balancer ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let a: ClusterNode, b: ClusterNode, c: ClusterNode;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2 });
    [a, b, c] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode]; // as they were started
    await a.query("create role app login");
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());

  const at = ({ port }: { readonly port: number }, role = "app"): string =>
    `postgres://${role}@127.0.0.1:${port}/postgres`;
  const byTurns = (...treatments: readonly Treatment[]) =>
    openGate((client, gate) =>
      treatments[(gate.clients.length - 1) % treatments.length]?.(client, gate)
    );
  const balancerOf = (...nodes: readonly ClusterNode[]) =>
    byTurns(...nodes.map(({ port }) => passTo(port)));
  const write = () => a.query("select pg_logical_emit_message(true, 'test', 'a change')");

  async function pause(node: ClusterNode): Promise<void> {
    await node.query("select pg_wal_replay_pause()");
    onTestFinished(async () => void await node.query("select pg_wal_replay_resume()"));
  }

  test("lists a balancer's replicas and advises readOnly, with a bounded number of connections", async () => {
    await using readers = await balancerOf(b, c);
    const { code, stdout } = await run(["doctor", "--json", at(a), at(readers)]);
    const behind = [b.port, c.port].toSorted((x, y) => x - y)
      .map((port) => ({ server: `127.0.0.1:${port}`, role: "replica" }));
    const { servers, findings } = JSON.parse(stdout);
    expect([code, servers]).toMatchObject([0, [
      { role: "primary" },
      { server: `127.0.0.1:${readers.port}`, role: "replica", behind },
    ]]);
    expect(findings.filter(({ level }: { level: string }) => level !== "note")).toMatchObject([
      { code: "balancer", commands: [expect.stringContaining('role: "readOnly"')] },
      { code: "asynchronous" },
    ]);
    expect(readers.clients.length).toBeLessThanOrEqual(2 * 26);
  });

  test("does not report a balancer for all servers as a second primary or a duplicate", async () => {
    await using all = await balancerOf(a, b, c);
    const beside = await examined([at(all), at(a), at(b)]);
    expect([beside.exitCode, beside.open]).toEqual([0, ["balancer", "asynchronous"]]);
    const alone = await examined(at(all));
    expect(alone.open).toEqual(["writes-balanced", "balancer", "asynchronous"]);
  });

  test("finds a paused replica behind a least-connections balancer", async () => {
    let open = 0;
    await using readers = await openGate((client, gate) => {
      // The other one has three of the application's.
      if (open >= 3) return passTo(c.port)(client, gate);
      open++;
      client.on("close", () => open--);
      passTo(b.port)(client, gate);
    });
    await pause(c);
    const { exitCode, findings: [first] } = await examined([at(a), at(readers)]);
    expect([exitCode, first]).toMatchObject([1, {
      code: "paused",
      servers: [`127.0.0.1:${readers.port}`],
      says: expect.stringContaining(`127.0.0.1:${c.port} behind`),
    }]);
  });

  test.skipIf(whyNoPooler()).each(["transaction", "session"] as const)(
    "finds a paused replica behind PgBouncer in %s mode and a balancer",
    async (mode) => {
      await using readers = await balancerOf(b, c);
      const users = join(cluster.folder, `users-${mode}`);
      writeOwned(users, '"app" ""\n');
      // A pooler asks no more of its node.
      const node = { port: readers.port, url: () => b.url() } as unknown as ClusterNode;
      await using pooler = await startPooler(cluster, {
        mode,
        node,
        settings: { auth_file: users },
      });
      await pause(c);
      const { open, findings } = await examined([at(a), at(pooler)]);
      expect(open).toEqual(["paused", "balancer", "asynchronous"]);
      expect(findings[0]?.says).toContain(`127.0.0.1:${c.port} behind`);
    },
  );

  test("reports a replica with a stalled WAL receiver as late", async () => {
    await using readers = await balancerOf(b, c);
    const [row] = await c.query<{ pid: number }>("select pid from pg_stat_wal_receiver");
    const pid = Number(row?.pid);
    process.kill(pid, "SIGSTOP");
    onTestFinished(() => void process.kill(pid, "SIGCONT"));
    await write();
    const { findings } = await examined([at(a), at(readers)]);
    expect(findings.filter(({ code }) => code === "late").map(({ says }) => says))
      .toContainEqual(expect.stringContaining(`127.0.0.1:${c.port} behind`));
  });

  test("reports a balancer with one dead server as partly reachable, and inspects the rest", async () => {
    await cluster.waitCaughtUp();
    await using readers = await byTurns(closeAtOnce, passTo(b.port), passTo(c.port));
    const { exitCode, open } = await examined([at(a), at(readers)]);
    expect([exitCode, open]).toEqual([0, ["partly-reachable", "balancer", "asynchronous"]]);
  });

  // Elsewhere 127.0.0.2 is no address of the machine.
  test.runIf(process.platform === "linux")(
    "reports a name with two IPs as a balancer",
    async () => {
      const second = createServer((client) => {
        const server = connect(c.port, "127.0.0.1").on("error", () => client.destroy());
        client.on("error", () => server.destroy()).pipe(server).pipe(client);
      });
      await once(second.listen(b.port, "127.0.0.2"), "listening");
      onTestFinished(() => void second.close());
      names.set("localhost", ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 })));
      const { open } = await examined([at(a), at(b).replace("127.0.0.1", "localhost")]);
      expect(open).toEqual(["balancer", "asynchronous"]);
    },
  );

  test("inspects every host of a URL, even with target_session_attrs=primary", async () => {
    await pause(c);
    const hosts = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`).join();
    const { open } = await examined(
      `postgres://app@${hosts}/postgres?target_session_attrs=primary`,
    );
    expect(open).toEqual(["paused", "asynchronous"]);
  });

  test("causes no server error as an unprivileged role with a connection limit", async () => {
    await a.query("create role few login connection limit 4");
    await cluster.waitCaughtUp();
    const errors: string[] = [];
    const fromServer = (bytes: Uint8Array): void =>
      void errors.push(...String(bytes).match(/\0V(?:ERROR|FATAL)\0C\w+\0M[^\0]*/g) ?? []);
    await using writer = await openGate(passTo(a.port, { fromServer }));
    await using readers = await byTurns(...[b, c].map(({ port }) => passTo(port, { fromServer })));
    const { open } = await examined([at(writer, "few"), at(readers, "few")]);
    expect(open).toEqual(["balancer", "asynchronous"]);
    expect(errors).toEqual([]);
  });

  test("detects Patroni by its application_name, and CloudNativePG by its setting", async () => {
    const advice = async (url: string) =>
      (await examined(url)).findings.find(({ code }) => code === "asynchronous")?.commands?.[0];
    const patroni = await postgres(`${a.superuserUrl()}?application_name=Patroni`)
      .connect({ timeoutMs: 10_000 });
    expect(await advice(at(a))).toMatch(/^patronictl edit-config .* synchronous_mode=true$/);
    await patroni.close();
    await until(
      async () =>
        (await a.query("select from pg_stat_activity where application_name = 'Patroni'"))
          .length === 0,
      { what: "the session's end" },
    );
    await a.query("create role pod login");
    await a.query("alter role pod set cnpg.config_sha256 = 'abc'");
    expect(await advice(at(a, "pod"))).toMatch(/^synchronous: /);
  });

  test("given only the primary, reports asynchronous replication until both causes are fixed", async () => {
    await a.query("alter role app set synchronous_commit = local");
    const before = await examined(at(a));
    expect(before.open).toEqual(["unnamed-replicas", "asynchronous", "asynchronous"]);
    await follow(before, "asynchronous", a);
    const between = await examined(at(a));
    expect(between.open).toEqual(["unnamed-replicas", "asynchronous"]);
    await follow(between, "asynchronous", a);
    expect((await examined(at(a))).open).toEqual(["unnamed-replicas"]);
  });
});
