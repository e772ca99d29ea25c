/**
 * Runs pgpool-II in streaming replication mode in front of a cluster. Its `failover_command` promotes the next node.
 *
 * @module
 */

import { type ChildProcess, spawn } from "node:child_process";
import { chownSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import pg from "pg";
import { type Cluster, ORDINARY, until } from "../../test/support/cluster/mod.ts";
import { freePort, identity } from "../../test/support/cluster/place.ts";

const PROGRAM = "/usr/sbin/pgpool";
const PSQL = "/usr/bin/psql";

/**
 * A shell script that runs a program until standard input closes, which also happens when the benchmark is killed. An
 * orphaned pgpool-II never exits, and busy-loops once its servers are gone.
 */
const RUN_UNTIL_STDIN_CLOSES = 'exec 3<&0; "$@" </dev/null & cat <&3 >/dev/null; kill -9 0';

/** The reason why pgpool-II cannot run on this machine, or `undefined` if it can. */
export function whyNoPgpool(): string | undefined {
  return existsSync(PROGRAM) && existsSync(PSQL)
    ? undefined
    : "pgpool-II is not installed here (apt-get install pgpool2 postgresql-client)";
}

/** A running pgpool-II. */
export interface Pgpool extends AsyncDisposable {
  readonly url: string;
}

/** Starts pgpool-II, and resolves when a query through it succeeds. */
export async function startPgpool(cluster: Cluster): Promise<Pgpool> {
  const folder = join(cluster.folder, "pgpool");
  mkdirSync(folder);
  const port = await freePort();
  const settings = settingsOf(cluster, folder, port, await freePort());
  const text = Object.entries(settings).map(([key, value]) => `${key} = '${value}'\n`).join("");
  for (const [name, body] of [["pgpool.conf", text], ["pcp.conf", ""], ["pool_hba.conf", ""]]) {
    writeFileSync(join(folder, name ?? ""), body ?? "");
  }
  const { uid, gid } = identity();
  if (uid !== undefined && gid !== undefined) chownSync(folder, uid, gid);
  const child = spawn("sh", [
    "-c",
    RUN_UNTIL_STDIN_CLOSES,
    "sh",
    PROGRAM,
    "-n",
    "-D",
    "-f",
    join(folder, "pgpool.conf"),
    "-F",
    join(folder, "pcp.conf"),
    "-a",
    join(folder, "pool_hba.conf"),
  ], { ...identity(), cwd: folder, detached: true, stdio: ["pipe", "ignore", "pipe"] });
  let log = "";
  // pgpool-II accepts statements before it has found the primary, but cannot fail over until then.
  let started = false;
  child.stderr.on("data", (chunk) => {
    log = (log + String(chunk)).slice(-2_000);
    started ||= log.includes("successfully started");
  });
  const url = `postgres://${ORDINARY}@127.0.0.1:${port}/postgres`;
  try {
    await until(async () => started && await servesQueries(url), {
      what: "pgpool-II",
      everyMs: 50,
      detail: () => log,
    });
  } catch (error) {
    killGroup(child);
    throw error;
  }
  return { url, [Symbol.asyncDispose]: () => Promise.resolve(killGroup(child)) };
}

function settingsOf(
  { nodes }: Cluster,
  folder: string,
  port: number,
  pcpPort: number,
): Readonly<Record<string, string>> {
  const backends = Object.fromEntries(nodes.flatMap((node, i) => [
    [`backend_hostname${i}`, "127.0.0.1"],
    [`backend_port${i}`, String(node.port)],
    [`backend_weight${i}`, "1"],
    [`backend_data_directory${i}`, node.data],
    [`backend_flag${i}`, "ALLOW_TO_FAILOVER"],
  ]));
  return {
    listen_addresses: "127.0.0.1",
    port: String(port),
    pcp_port: String(pcpPort),
    pcp_socket_dir: folder,
    unix_socket_directories: folder,
    socket_dir: folder,
    pid_file_name: join(folder, "pgpool.pid"),
    logdir: folder,
    backend_clustering_mode: "streaming_replication",
    ...backends,
    num_init_children: "32",
    max_pool: "1",
    sr_check_user: "postgres",
    sr_check_database: "postgres",
    sr_check_period: "1",
    health_check_user: "postgres",
    health_check_database: "postgres",
    // The shortest possible period. A killed server is detected sooner, by an error in a session.
    health_check_period: "1",
    health_check_timeout: "1",
    health_check_max_retries: "0",
    failover_on_backend_error: "on",
    failover_command:
      `sh -c "[ %d = %P ] && ${PSQL} -qAt -h %H -p %r -U postgres -d postgres -c \\"select pg_promote(false)\\""`,
  };
}

async function servesQueries(url: string): Promise<boolean> {
  const client = new pg.Client({ connectionString: url, connectionTimeoutMillis: 1_000 });
  client.on("error", () => {});
  try {
    await client.connect();
    return (await client.query("select 1")).rows.length === 1;
  } finally {
    client.connection.stream.destroy();
  }
}

/** Kills the process group that consists of the shell, pgpool-II and its child processes. */
function killGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, "SIGKILL");
  } catch {
    // The processes have already exited.
  }
}
