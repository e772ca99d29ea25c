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
  /** Other lines of its `[pgbouncer]` section. */
  readonly settings?: Readonly<Record<string, string | number>>;
  /** @default the cluster's primary */
  readonly node?: ClusterNode;
}

/** A running PgBouncer. */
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
  url(): string {
    const url = new URL(this.#node.url());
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
    // SIGTERM waits for clients since 1.23; SIGQUIT never did.
    signalAll([this.#child.pid ?? 0].filter((pid) => pid > 0), "SIGQUIT");
    await until(() => !this.running, { what: "PgBouncer's end" });
  }
}

/** As the program says it: `1.18.0`; `undefined`: it is not installed. */
export function poolerVersion(): string | undefined {
  const { stdout } = spawnSync("pgbouncer", ["--version"], {
    encoding: "utf8",
    env: environment(),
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

/** Starts one. */
export async function startPooler(cluster: Cluster, options: PoolerOptions): Promise<Pooler> {
  const { mode, size = 4, prepared = 0, node = cluster.primary } = options;
  const folder = join(cluster.folder, POOLER_FOLDER, String(++count));
  makeOwned(join(cluster.folder, POOLER_FOLDER));
  makeOwned(folder);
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
  const databases = `[databases]\n* = host=127.0.0.1 port=${node.port}\n`;
  writeOwned(join(folder, "ini"), `${databases}[pgbouncer]\n${lines.join("\n")}\n`);
  const log = join(folder, "log");
  const file = openSync(log, "a");
  const child = spawn("pgbouncer", [join(folder, "ini")], {
    ...identity(),
    env: environment(),
    // Ctrl-C goes to the whole foreground group.
    detached: true,
    stdio: ["ignore", file, file],
  });
  closeSync(file);
  child.unref();
  const pooler = new Pooler(port, node, child, log);
  await until(async () => {
    if (!pooler.running) throw new GaveUp(`PgBouncer ended while starting\n${pooler.log()}`);
    return await listens(port);
  }, { what: "PgBouncer to listen", detail: () => pooler.log() });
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

/** Debian keeps it where only administrators look. */
function environment(): Record<string, string> {
  const { PATH = "", ...rest } = serverEnvironment();
  return { ...rest, PATH: `${PATH}:/usr/sbin` };
}
