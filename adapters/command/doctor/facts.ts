/**
 * What is known of the databases once they were asked: plain data, on which all findings are decided.
 *
 * @module
 */

import type { RoleReport, Vitals } from "../../../mod.ts";
import type { Finding } from "./finding.ts";

/** The address in a URL, without the password. */
export interface Place {
  /** What texts call it: `host:port`, or the host alone where the port is 5432; with `/database` if that tells two apart. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly database: string;
  readonly isLocal: boolean;
  /** Its host is known for databases that scale to zero. */
  readonly isKnownToSleep: boolean;
}

/** How the line is encrypted. */
export interface Encryption {
  readonly isOn: boolean;
  /**
   * Whether the server's certificate is checked. `could`: it is not, and would pass; `untrusted`: it would not; `none`: the
   * server has no TLS.
   */
  readonly checked: "yes" | "could" | "untrusted" | "none";
  /** When the certificate ends, in milliseconds since 1970. */
  readonly expiresAt: number | undefined;
}

/** How a pooler lends the server's sessions. */
export type PoolMode = "session" | "transaction" | "statement" | "unknown";

/** Who owns the servers' configuration, and carries out failovers. */
export interface Platform {
  /** `hosted`: a cloud provider. `unnamed`: all that shows is that `allow_alter_system` is off. */
  readonly kind: "patroni" | "cloudNativePg" | "hosted" | "unnamed";
  readonly name: string;
  /** What its commands call the cluster. */
  readonly cluster: string;
}

/** A connection that takes the server's WAL. */
export interface Sender {
  /** Its `application_name`, in lower case. */
  readonly name: string;
  /** Whether it can confirm commits at present. */
  readonly streams: boolean;
  /** Not a backup, nor a logical subscriber. */
  readonly isReplica: boolean;
}

/** What the server says of its version, its limits, its replicas, and the role that asks. */
export interface Settings {
  /** As `server_version` has it: `16.4 (Debian …)`. */
  readonly version: string;
  /** 0: it only speaks like PostgreSQL, and has versions of its own. */
  readonly versionNumber: number;
  readonly database: string;
  readonly user: string;
  /** Where it took the connection; `null`: at a Unix socket. */
  readonly ownAddress: { readonly host: string; readonly port: number } | null;
  readonly clusterName: string;
  /** Of the role and of the database: −1 is none. */
  readonly roleLimit: number;
  readonly databaseLimit: number;
  /** How many count towards those. */
  readonly roleConnections: number;
  readonly databaseConnections: number;
  /** As the server writes it; `0`: none; `null`: it knows no such thing. */
  readonly applyDelay: string | null;
  /** Whether it knows how to log in to a primary; `null`: this role may not look. */
  readonly canFollow: boolean | null;
  /** Whether the role has `pg_read_all_stats`. */
  readonly readsAllStats: boolean;
  /** `synchronous_standby_names`: how many of which senders a commit waits for; `*`: any. */
  readonly quorum: { readonly count: number; readonly names: readonly string[] };
  /** For this role, and where it is set (`pg_settings.source`). */
  readonly synchronousCommit: { readonly value: string; readonly source: string };
  readonly senders: readonly Sender[];
  readonly platform: Platform | undefined;
}

/** What one server says of itself. */
export interface Account {
  readonly role: RoleReport;
  readonly vitals: Vitals;
  readonly settings: Settings;
  readonly isPaused: boolean;
  /** What the role lacks to carry out a failover, as statements that grant it. */
  readonly missingGrants: readonly string[];
}

/** What holds for an address, whichever server answers there. */
export interface Way {
  readonly place: Place;
  /** The first connection with its login, and the next one, in milliseconds. */
  readonly firstMs: number;
  readonly nextMs: number;
  readonly roundTripMs: number;
  /** `undefined`: the connection leads to the server itself. */
  readonly pooler: PoolMode | undefined;
  /** `undefined`: it never leaves this machine. */
  readonly encryption: Encryption | undefined;
}

/** A server that answered, and the way to it. */
export interface Server extends Way, Account {
  /** Its name among the servers of an address that leads to several; `undefined`: it is the only one. */
  readonly behind: string | undefined;
  /** It listens on another address than the URL's: a proxy, a pooler or NAT is in between. */
  readonly isForwarded: boolean;
  /** On a replica that reports no lag: how much it has not received of what the primary wrote a while before. */
  readonly missingBytes?: number;
}

/** An address at which servers answered. */
export interface Reached {
  readonly place: Place;
  readonly servers: readonly [Server, ...Server[]];
  /** The connections that found no working server there, and the first one's reason. */
  readonly failed?: { readonly count: number; readonly tried: number; readonly reason: string };
}

/** One place after it was asked. */
export type Seen = Reached | { readonly place: Place; readonly trouble: Finding };

export function serversIn(seen: Seen): readonly Server[] {
  return "servers" in seen ? seen.servers : [];
}

/** What the caller says of the application. */
export interface Application {
  /** How many processes of it run; `undefined`: not said. */
  readonly processes: number | undefined;
  /** `pool.max` of each. */
  readonly pool: number;
}
