/**
 * The facts that `collect/` gathers from the servers: plain data, from which `checks/` derives the findings.
 *
 * @module
 */

import type { RoleReport, Vitals } from "../../../../mod.ts";
import type { DatabasePlatform } from "./database-platform.ts";
import type { DoctorFinding } from "./finding.ts";

/** One host of a database URL, without credentials. */
export interface UrlHost {
  /**
   * The name in the report: `host:port`, or only the host if the port is 5432. `/database` is appended if two URLs name
   * different databases at this address.
   */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly database: string;
  readonly isLocal: boolean;
  /** Whether the host name belongs to a provider whose databases scale to zero. */
  readonly isKnownToSleep: boolean;
}

/** The TLS state of a connection. */
export interface Encryption {
  readonly isOn: boolean;
  /**
   * Whether the server's certificate is verified:
   * - `yes`: verified
   * - `could`: not verified, but would pass
   * - `untrusted`: not verified, and would fail
   * - `none`: the server offers no TLS
   */
  readonly checked: "yes" | "could" | "untrusted" | "none";
  /** The certificate's expiry, in milliseconds since the Unix epoch. */
  readonly expiresAt: number | undefined;
}

/** A pooler's mode, as in PgBouncer's `pool_mode`. */
export type PoolMode = "session" | "transaction" | "statement" | "unknown";

/** A WAL sender: one row of `pg_stat_replication`. */
export interface WalSender {
  /** The receiver's `application_name`, in lower case. */
  readonly name: string;
  /** Whether the state is `streaming`, so that the receiver can acknowledge synchronous commits. */
  readonly streams: boolean;
  /** Whether the receiver is a physical replica, rather than a backup tool or a logical subscriber. */
  readonly isReplica: boolean;
}

/** A server's version, connection limits and replication settings, as the connected role sees them. */
export interface ServerSettings {
  /** `server_version`, such as `16.4 (Debian …)`. */
  readonly version: string;
  /** `server_version_num`, or 0 for a PostgreSQL-compatible server that rejects the settings query. */
  readonly versionNumber: number;
  readonly database: string;
  readonly user: string;
  /** The address on which the server accepted the connection; `null` for a Unix socket. */
  readonly ownAddress: { readonly host: string; readonly port: number } | null;
  readonly clusterName: string;
  /** The connection limits of the role and of the database; −1 means unlimited. */
  readonly roleLimit: number;
  readonly databaseLimit: number;
  /** The number of open connections of the role, and to the database. */
  readonly roleConnections: number;
  readonly databaseConnections: number;
  /** `recovery_min_apply_delay` as text: `"0"` for no delay, `null` if the server has no such setting. */
  readonly applyDelay: string | null;
  /** Whether `primary_conninfo` is set; `null` if the role may not read the setting. */
  readonly hasPrimaryConninfo: boolean | null;
  /** Whether the role has `pg_read_all_stats`. */
  readonly readsAllStats: boolean;
  /** Parsed `synchronous_standby_names`: a commit waits for `count` of the `names`, where `*` matches any name. */
  readonly quorum: { readonly count: number; readonly names: readonly string[] };
  /** The session's `synchronous_commit`, and where the value was set (`pg_settings.source`). */
  readonly synchronousCommit: { readonly value: string; readonly source: string };
  readonly senders: readonly WalSender[];
  readonly platform: DatabasePlatform | undefined;
}

/** The facts queried from one server. */
export interface ServerFacts {
  readonly role: RoleReport;
  readonly vitals: Vitals;
  readonly settings: ServerSettings;
  readonly isPaused: boolean;
  /** SQL lines that grant the privileges which the role still needs to perform a failover. */
  readonly missingGrants: readonly string[];
}

/** The facts about the network path to an address, common to all servers behind that address. */
export interface NetworkPath {
  readonly urlHost: UrlHost;
  /** How long the first connection took to open, login included. `nextMs` is the time for the second connection. */
  readonly firstMs: number;
  readonly nextMs: number;
  readonly roundTripMs: number;
  /** The pooler's mode; `undefined` if no pooler was detected. */
  readonly pooler: PoolMode | undefined;
  /** The TLS state; `undefined` for a local address, whose traffic never leaves this machine. */
  readonly encryption: Encryption | undefined;
}

/** A server that responded, and the network path to it. */
export interface InspectedServer extends NetworkPath, ServerFacts {
  /**
   * If the address is a load balancer, the name of this server among the backends: its own address, or `server 2`.
   * `undefined` if the address leads only to this server.
   */
  readonly behind: string | undefined;
  /** Whether the server's own address differs from the URL's, because of a proxy, a pooler or NAT. */
  readonly isForwarded: boolean;
  /** For a stalled replica that reports no lag: how many bytes of the primary's WAL it has not received. */
  readonly missingBytes?: number;
}

/** An address at which at least one server responded. */
export interface ReachableHost {
  readonly urlHost: UrlHost;
  readonly servers: readonly [InspectedServer, ...InspectedServer[]];
  /** How many of the connection attempts failed, and the first failure's message. Absent if none failed. */
  readonly failed?: { readonly count: number; readonly tried: number; readonly reason: string };
}

/** The result of inspecting one address: its servers, or a finding that explains the failure. */
export type Inspection = ReachableHost | {
  readonly urlHost: UrlHost;
  readonly failureFinding: DoctorFinding;
};

export function serversIn(inspection: Inspection): readonly InspectedServer[] {
  return "servers" in inspection ? inspection.servers : [];
}

/** The application's demand for connections, from `--processes` and `--pool`. */
export interface Application {
  /** The number of application processes; `undefined` without `--processes`. */
  readonly processes: number | undefined;
  /** Each process's `pool.max`. */
  readonly pool: number;
}
