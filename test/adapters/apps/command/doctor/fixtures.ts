/**
 * Servers as `doctor` would have seen them, without any: all is well there unless a test says otherwise.
 *
 * @module
 */

import type {
  InspectedServer,
  ReachableHost,
  ServerSettings,
  WalSender,
} from "../../../../../adapters/apps/command/doctor/facts.ts";
import type { RoleReport } from "../../../../../mod.ts";

/** What is to be different. */
export interface Difference extends Partial<Omit<InspectedServer, "place" | "role" | "settings">> {
  readonly role?: Partial<RoleReport>;
  readonly settings?: Partial<ServerSettings>;
  readonly isKnownToSleep?: boolean;
}

/** The quorum of asynchronous replication. */
export const NO_QUORUM: ServerSettings["quorum"] = { count: 0, names: [] };

/** Replicas that stream under these names. */
export function senders(...names: readonly string[]): readonly WalSender[] {
  return names.map((name) => ({ name, streams: true, isReplica: true }));
}

const SETTINGS: ServerSettings = {
  version: "18.1",
  versionNumber: 180_001,
  database: "shop",
  user: "app",
  ownAddress: null,
  clusterName: "",
  roleLimit: -1,
  databaseLimit: -1,
  roleConnections: 1,
  databaseConnections: 1,
  applyDelay: "0",
  hasPrimaryConninfo: true,
  readsAllStats: true,
  quorum: { count: 1, names: ["b", "c"] },
  synchronousCommit: { value: "on", source: "default" },
  senders: senders("b", "c"),
  platform: undefined,
};

function server(host: string, role: RoleReport, difference: Difference): ReachableHost {
  const { isKnownToSleep = false, ...rest } = difference;
  const urlHost = {
    name: host,
    host,
    port: 5432,
    database: "shop",
    isLocal: false,
    isKnownToSleep,
  };
  return {
    urlHost,
    servers: [{
      urlHost,
      firstMs: 12,
      nextMs: 8,
      roundTripMs: 0.6,
      pooler: undefined,
      encryption: { isOn: true, checked: "yes", expiresAt: undefined },
      vitals: {
        connectionsUsed: 14,
        connectionsMax: 197,
        ...role.role === "replica" ? { lagMs: 0 } : {},
      },
      missingGrants: [],
      isPaused: false,
      behind: undefined,
      isForwarded: false,
      ...rest,
      role: { ...role, ...difference.role },
      settings: { ...SETTINGS, ...difference.settings },
    }],
  };
}

/** The primary `db-a`, with two replicas. */
export function primary(difference: Difference = {}, host = "db-a"): ReachableHost {
  const role = { role: "primary", system: "7", server: host, generation: 3, followers: 2 } as const;
  return server(host, role, difference);
}

/** A replica of `db-a`. */
export function replica(host: string, difference: Difference = {}): ReachableHost {
  const role = {
    role: "replica",
    system: "7",
    server: host,
    timeline: 3,
    receiving: true,
  } as const;
  return server(host, role, difference);
}

/** One address that leads to all of these. */
export function balancer(
  name: string,
  first: ReachableHost,
  ...others: readonly ReachableHost[]
): ReachableHost {
  const urlHost = { ...first.urlHost, name, host: name };
  const behind = ({ servers: [one] }: ReachableHost): InspectedServer => ({
    ...one,
    urlHost,
    behind: one.urlHost.name,
  });
  return { urlHost, servers: [behind(first), ...others.map(behind)] };
}
