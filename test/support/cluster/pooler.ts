/**
 * A PgBouncer of a test's own in front of a server of its cluster, on a free port.
 *
 * ```ts
 * await using pooler = await startPooler(cluster, { mode: "transaction", size: 2 });
 * const db = createHoldfast({ endpoints: [{ id: "a", connector: postgres(pooler.url()) }] });
 * ```
 *
 * @module
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { Cluster } from "./cluster.ts";
import { makeOwned, writeOwned } from "./data.ts";
import { POOLER_FOLDER, POOLER_PID } from "./leftovers.ts";
import type { ClusterNode } from "./node.ts";
import { freePort, identity } from "./place.ts";
import { alive, signalAll } from "./processes.ts";
import { SUPERUSER } from "./roles.ts";
import { serverEnvironment } from "./server.ts";
import { GaveUp, until } from "./wait.ts";

export interface PoolerOptions {
  readonly mode: "session" | "transaction" | "statement";
  /** Most sessions it opens on the server. @default {4} */
  readonly size?: number;
  /** `max_prepared_statements`, where the version knows it. @default {0} */
  readonly prepared?: number;
  /** Its `connect_query`, without single quotes. */
  readonly connectQuery?: string;
  /** Further names, each with the database to which it leads. */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Other lines of its `[pgbouncer]` section. */
  readonly settings?: Readonly<Record<string, string | number>>;
  /** @default the cluster's primary */
  readonly node?: ClusterNode;
  /** Where it reaches that server, such as a proxy's port. @default the node's port */
  readonly serverPort?: number;
}

/** A running PgBouncer or pgpool-II. */
export class Pooler implements AsyncDisposable {
  readonly port: number;
  readonly #node: ClusterNode;
  readonly #child: ChildProcess;
  readonly #log: string;

  constructor(port: number, node: ClusterNode, child: ChildProcess, log: string) {
    this.port = port;
    this.#node = node;
    this.#child = child;
    this.#log = log;
  }

  /** The server's own URL, by way of the pooler. */
  url(database?: string): string {
    const url = new URL(this.#node.url(database));
    url.port = String(this.port);
    return url.href;
  }

  get running(): boolean {
    return this.#child.pid !== undefined && this.#child.exitCode === null && alive(this.#child.pid);
  }

  log(): string {
    return readFileSync(this.#log, "utf8");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // On SIGTERM, both programs wait for their clients.
    signalAll([this.#child.pid ?? 0].filter((pid) => pid > 0), "SIGQUIT");
    await until(() => !this.running, { what: "the pooler's end" });
  }
}

/** As the program says it: `1.18.0`; `undefined`: it is not installed. */
export function poolerVersion(): string | undefined {
  const { stdout } = spawnSync("pgbouncer", ["--version"], {
    encoding: "utf8",
    env: poolerEnvironment(),
  });
  return /PgBouncer (\S+)/.exec(stdout ?? "")?.[1];
}

/** Why no pooler can be started here; `undefined`: one can. */
export function whyNoPooler(): string | undefined {
  return poolerVersion() === undefined ? "NO PGBOUNCER HERE: apt-get install pgbouncer" : undefined;
}

/** Whether this PgBouncer prepares statements anew where a session does not know them. */
export function poolerFollows(): boolean {
  const [major = 0, minor = 0] = (poolerVersion() ?? "").split(".").map(Number);
  return major > 1 || minor >= 21;
}

let count = 0;

/** Makes a folder for one pooler, where the cluster's cleanup finds it. */
export function poolerFolder(cluster: Cluster): string {
  const folder = join(cluster.folder, POOLER_FOLDER, String(++count));
  makeOwned(join(cluster.folder, POOLER_FOLDER));
  makeOwned(folder);
  return folder;
}

/** Starts a PgBouncer. */
export async function startPooler(cluster: Cluster, options: PoolerOptions): Promise<Pooler> {
  const { mode, size = 4, prepared = 0, node = cluster.primary } = options;
  const { serverPort = node.port } = options;
  const folder = poolerFolder(cluster);
  const port = await freePort();
  const { username, password } = new URL(node.url());
  const users = [...new Set([username, cluster.user, SUPERUSER])].map((user) =>
    `"${user}" "${decodeURIComponent(password)}"\n`
  );
  writeOwned(join(folder, "users"), users.join(""));
  const settings: Record<string, string | number> = {
    listen_addr: "127.0.0.1",
    listen_port: port,
    unix_socket_dir: "",
    auth_type: password === "" ? "trust" : "scram-sha-256",
    auth_file: join(folder, "users"),
    pidfile: join(folder, POOLER_PID),
    pool_mode: mode,
    default_pool_size: size,
    ...(poolerFollows() ? { max_prepared_statements: prepared } : {}),
    ...options.settings,
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}`);
  const onConnect = options.connectQuery ? ` connect_query='${options.connectQuery}'` : "";
  const server = `host=127.0.0.1 port=${serverPort}${onConnect}`;
  const aliases = Object.entries(options.aliases ?? {}).map(([alias, database]) =>
    `${alias} = ${server} dbname=${database}\n`
  );
  const databases = `[databases]\n${aliases.join("")}* = ${server}\n`;
  writeOwned(join(folder, "ini"), `${databases}[pgbouncer]\n${lines.join("\n")}\n`);
  return await runPooler("pgbouncer", [join(folder, "ini")], { folder, port, node });
}

/** Runs a pooler that is configured in `folder`, and waits until it listens. */
export async function runPooler(
  program: string,
  args: readonly string[],
  { folder, port, node }: { folder: string; port: number; node: ClusterNode },
): Promise<Pooler> {
  const log = join(folder, "log");
  const file = openSync(log, "a");
  const child = spawn(program, args, {
    ...identity(),
    env: poolerEnvironment(),
    // Ctrl-C goes to the whole foreground group.
    detached: true,
    stdio: ["ignore", file, file],
  });
  closeSync(file);
  child.unref();
  const pooler = new Pooler(port, node, child, log);
  await until(async () => {
    if (!pooler.running) throw new GaveUp(`${program} ended while starting\n${pooler.log()}`);
    return await listens(port);
  }, { what: `${program} to listen`, detail: () => pooler.log() });
  return pooler;
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.on("connect", () => resolve(true));
    socket.on("error", () => resolve(false));
    socket.on("connect", () => socket.destroy());
  });
}

/** Debian keeps the poolers where only administrators look. */
export function poolerEnvironment(): Record<string, string> {
  const { PATH = "", ...rest } = serverEnvironment();
  return { ...rest, PATH: `${PATH}:/usr/sbin` };
}
