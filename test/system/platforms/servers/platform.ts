/**
 * Three Patroni members, etcd, HAProxy, and PgBouncer before HAProxy, in one temporary folder.
 */

import { join } from "node:path";
import { writeOwned } from "../../../support/cluster/data.ts";
import { claim, removeFolder, sweep } from "../../../support/cluster/leftovers.ts";
import { identity, makeFolder } from "../../../support/cluster/place.ts";
import { until } from "../../../support/cluster/wait.ts";
import { choosePorts, DATABASE, PASSWORD, type Ports, ROLE } from "./addresses.ts";
import {
  etcdConfiguration,
  haproxyConfiguration,
  pgbouncerConfiguration,
  SCOPE,
  SHORT_TIMINGS,
  type Timings,
} from "./configuration.ts";
import { Daemon } from "./daemon.ts";
import { Member } from "./member.ts";

/** A limit against a hang: rewinding a member takes a busy machine many seconds. */
const WAIT_MS = 90_000;
const POLL_MS = 250;
/** The column `status` in HAProxy's statistics (Management Guide, 9.1). */
const STATUS_COLUMN = 17;

export class Platform implements AsyncDisposable {
  readonly folder: string;
  readonly ports: Ports;
  readonly members: readonly Member[];
  readonly etcd: Daemon;
  readonly #haproxy: Daemon;
  readonly #pgbouncer: Daemon;

  /** Resolves when the cluster is healthy. PgBouncer gets pools for each of `clients`. */
  static async start(
    clients: readonly string[],
    timings: Timings = SHORT_TIMINGS,
  ): Promise<Platform> {
    sweep();
    const ports = await choosePorts();
    const folder = makeFolder(identity());
    claim(folder);
    const platform = new Platform(folder, ports, clients, timings);
    try {
      await platform.#bootstrap();
      return platform;
    } catch (error) {
      await platform.stop();
      throw error;
    }
  }

  private constructor(folder: string, ports: Ports, clients: readonly string[], timings: Timings) {
    this.folder = folder;
    this.ports = ports;
    this.members = ports.members.map((member) => new Member(folder, ports, member, timings));
    this.etcd = new Daemon(folder, "etcd", ["etcd", "--config-file"]);
    this.etcd.configure(etcdConfiguration(ports, this.etcd.folder));
    this.#haproxy = new Daemon(folder, "haproxy", ["haproxy", "-db", "-f"]);
    this.#haproxy.configure(haproxyConfiguration(ports));
    this.#pgbouncer = new Daemon(folder, "pgbouncer", ["pgbouncer"]);
    const users = join(this.#pgbouncer.folder, "users");
    writeOwned(users, `"${ROLE}" "${PASSWORD}"\n`);
    this.#pgbouncer.configure(pgbouncerConfiguration(ports, clients, users));
  }

  get daemons(): readonly Daemon[] {
    const patronis = this.members.map(({ patroni }) => patroni);
    return [this.#pgbouncer, this.#haproxy, ...patronis, this.etcd];
  }

  /** Waits until one of the members is the primary. */
  primary(among: readonly Member[] = this.members): Promise<Member> {
    return this.waitFor("a primary", async () => {
      const answers = await Promise.all(among.map((member) => member.is("primary")));
      return among[answers.indexOf(true)];
    });
  }

  /** Waits until all other members stream from the primary and HAProxy knows each one's role. Gives the primary. */
  healthy(): Promise<Member> {
    return this.waitFor("a primary with two replicas, all known to HAProxy", async () => {
      const primary = await this.primary();
      const streaming = await primary.query(
        "select from pg_stat_replication where state = 'streaming'",
      );
      const roles = this.members.map((member) =>
        `${member === primary ? "primary" : "replica"} ${member.name}`
      );
      return streaming.length === this.members.length - 1 &&
        String(await this.#balanced()) === String(roles.sort()) && primary;
    });
  }

  /** Waits until the primary's Patroni next renews its leader lock. */
  async lockRenewal(): Promise<void> {
    const expiration = async (): Promise<string> => {
      const text = await get(this.ports.etcd.clients, `v2/keys/service/${SCOPE}/leader`);
      const { node }: { node: { expiration: string } } = JSON.parse(text);
      return node.expiration;
    };
    const before = await expiration();
    await this.waitFor("a renewal of the leader lock", async () => await expiration() !== before);
  }

  /** Polls; the error after too long a wait has the end of every log. */
  waitFor<T>(what: string, check: () => Promise<T | undefined | false>): Promise<T> {
    const detail = (): string =>
      this.daemons.flatMap((daemon) => [`${daemon.name}:`, ...daemon.log().split("\n").slice(-8)])
        .join("\n");
    return until(check, { what, timeoutMs: WAIT_MS, everyMs: POLL_MS, detail });
  }

  async stop(): Promise<void> {
    await Promise.all(this.daemons.map((daemon) => daemon.kill()));
    removeFolder(this.folder);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #bootstrap(): Promise<void> {
    this.etcd.start();
    await this.waitFor("etcd", async () => (await get(this.ports.etcd.clients, "health")) !== "");
    for (const { patroni } of this.members) patroni.start();
    const primary = await this.primary();
    await primary.query(`create role ${ROLE} login password '${PASSWORD}'`, "postgres");
    await primary.query(`create database ${DATABASE} owner ${ROLE}`, "postgres");
    this.#haproxy.start();
    this.#pgbouncer.start();
    await this.healthy();
  }

  /** The servers that HAProxy sends connections to, sorted: `primary a`, `replica b`. */
  async #balanced(): Promise<readonly string[]> {
    const rows = (await get(this.ports.haproxy.stats, ";csv")).split("\n")
      .map((line) => line.split(","));
    return rows.filter((row) => row[1] !== "BACKEND" && row[STATUS_COLUMN]?.startsWith("UP"))
      .map(([pool, server]) => `${pool} ${server}`).sort();
  }
}

async function get(port: number, path: string): Promise<string> {
  const signal = AbortSignal.timeout(2_000);
  const response = await fetch(`http://127.0.0.1:${port}/${path}`, { signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`Port ${port} answered ${response.status}: ${text}`);
  return text;
}
