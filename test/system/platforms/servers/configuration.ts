/**
 * The configuration files. Patroni and etcd read YAML, of which JSON is a part.
 */

import { join } from "node:path";
import { DATABASE, type MemberPorts, PASSWORD, type Ports, SUPERUSER } from "./addresses.ts";

/** In seconds. Patroni's manual demands `loop_wait + 2 * retry_timeout <= ttl`. */
export type Timings = Readonly<Record<"ttl" | "loop_wait" | "retry_timeout", number>>;

/** Patroni's defaults, with which a failover can take longer than a call's default deadline. */
export const DEFAULT_TIMINGS: Timings = { ttl: 30, loop_wait: 10, retry_timeout: 10 };
export const SHORT_TIMINGS: Timings = { ttl: 8, loop_wait: 1, retry_timeout: 3 };

/** The cluster's name in etcd. */
export const SCOPE = "platforms";

export function etcdConfiguration({ etcd }: Ports, folder: string): string {
  const [clients, peers] = [etcd.clients, etcd.peers].map((port) => `http://127.0.0.1:${port}`);
  return JSON.stringify({
    "name": "only",
    "data-dir": join(folder, "data"),
    "enable-v2": true,
    "listen-client-urls": clients,
    "advertise-client-urls": clients,
    "listen-peer-urls": peers,
    "initial-advertise-peer-urls": peers,
    "initial-cluster": `only=${peers}`,
  });
}

export interface MemberFolders {
  readonly programs: string;
  readonly data: string;
  readonly own: string;
}

export function patroniConfiguration(
  { etcd }: Ports,
  member: MemberPorts,
  folders: MemberFolders,
  timings: Timings,
): string {
  const at = (port: number): object => ({
    listen: `127.0.0.1:${port}`,
    connect_address: `127.0.0.1:${port}`,
  });
  const parameters = {
    max_connections: 200,
    shared_buffers: "16MB",
    fsync: "off",
    // pg_rewind reads the old primary's WAL back to the last common checkpoint.
    wal_keep_size: "64MB",
    // In the data folder, so that a killed server leaves nothing in /dev/shm.
    dynamic_shared_memory_type: "mmap",
    unix_socket_directories: "",
  };
  return JSON.stringify({
    scope: SCOPE,
    name: member.name,
    restapi: at(member.api),
    etcd: { host: `127.0.0.1:${etcd.clients}` },
    watchdog: { mode: "off" },
    bootstrap: {
      dcs: { ...timings, postgresql: { use_pg_rewind: true, parameters } },
      initdb: ["data-checksums", "no-sync", { encoding: "UTF8" }, { "wal-segsize": "1" }],
    },
    postgresql: {
      ...at(member.postgres),
      bin_dir: folders.programs,
      data_dir: folders.data,
      pgpass: join(folders.own, "pgpass"),
      basebackup: ["no-sync", { checkpoint: "fast" }],
      pg_hba: ["all", "replication"].map((what) => `host ${what} all 127.0.0.1/32 scram-sha-256`),
      authentication: {
        superuser: { username: SUPERUSER, password: PASSWORD },
        replication: { username: "replicator", password: PASSWORD },
      },
    },
  });
}

/** One port for the primary and one for the replicas, each chosen by Patroni's health check of that name. */
export function haproxyConfiguration({ haproxy, members }: Ports): string {
  const pool = (check: string, port: number): string[] => [
    `listen ${check}`,
    `bind 127.0.0.1:${port}`,
    "balance roundrobin",
    `option httpchk GET /${check}`,
    ...members.map(({ name, postgres, api }) =>
      `server ${name} 127.0.0.1:${postgres} check port ${api}`
    ),
  ];
  return lines(
    "global",
    "maxconn 400",
    "defaults",
    "mode tcp",
    // For a moment the old primary and the new one both count as up. By default a connection that goes to the old one
    // is retried there for 3 s, so chance would decide which client goes on seconds later than the others.
    "option redispatch 1",
    "timeout connect 4s",
    "timeout check 2s",
    "timeout client 10m",
    "timeout server 10m",
    "default-server inter 1s rise 2 fall 3 on-marked-down shutdown-sessions",
    ...pool("primary", haproxy.primary),
    ...pool("replica", haproxy.replicas),
    "listen stats",
    `bind 127.0.0.1:${haproxy.stats}`,
    "mode http",
    "stats uri /",
  );
}

/**
 * The name under which PgBouncer leads to one of HAProxy's ports. Each client has pools of its own: in a shared pool
 * the first to meet a dead connection would spare the others.
 */
export function pooledDatabase(client: string, port: "primary" | "replicas"): string {
  return `${client.replaceAll(/\W/g, "_")}_${port}`;
}

export function pgbouncerConfiguration(
  ports: Ports,
  clients: readonly string[],
  usersFile: string,
): string {
  const databases = clients.flatMap((client) =>
    (["primary", "replicas"] as const).map((port) =>
      `${pooledDatabase(client, port)} = host=127.0.0.1 port=${
        ports.haproxy[port]
      } dbname=${DATABASE}`
    )
  );
  return lines(
    "[databases]",
    ...databases,
    "[pgbouncer]",
    "listen_addr = 127.0.0.1",
    `listen_port = ${ports.pgbouncer}`,
    "unix_socket_dir =",
    "auth_type = scram-sha-256",
    `auth_file = ${usersFile}`,
    "pool_mode = transaction",
    "default_pool_size = 10",
    "max_client_conn = 300",
    // By default a pool pauses 15 s after a failed login. Each client has its own pool, so even with 1 s chance would
    // decide which of them goes on a second later than the others.
    "server_login_retry = 0.1",
  );
}

function lines(...all: readonly string[]): string {
  return `${all.join("\n")}\n`;
}
