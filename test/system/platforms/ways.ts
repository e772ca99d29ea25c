/**
 * The ways to connect to the platform, and the drivers that can take each.
 */

import { type Ports, urlOf } from "./servers/addresses.ts";
import { pooledDatabase } from "./servers/configuration.ts";

export const WAY_NAMES = ["nodes", "url", "haproxy", "pgbouncer"] as const;
export type WayName = typeof WAY_NAMES[number];
export const DRIVERS = ["holdfast", "pg", "postgres.js"] as const;
export type Driver = typeof DRIVERS[number];

/** One application process. */
export interface Contestant {
  readonly way: WayName;
  readonly driver: Driver;
  /** holdfast has the options that docs/health.md recommends for Patroni's default `ttl`. */
  readonly waitsLonger?: boolean | undefined;
}

export function nameOf({ driver, waitsLonger }: Contestant): string {
  return waitsLonger ? `${driver} with a longer wait` : driver;
}

export interface Way {
  /** For the table. */
  readonly title: string;
  readonly drivers: readonly Driver[];
  /** The way whose bare drivers holdfast's pause is compared with. */
  readonly comparedWith: WayName;
}

export const WAYS: Readonly<Record<WayName, Way>> = {
  nodes: { title: "an endpoint for each node", drivers: ["holdfast"], comparedWith: "url" },
  // pg takes one host only.
  url: {
    title: "one URL with all hosts",
    drivers: ["holdfast", "postgres.js"],
    comparedWith: "url",
  },
  haproxy: { title: "HAProxy's two ports", drivers: DRIVERS, comparedWith: "haproxy" },
  pgbouncer: { title: "PgBouncer before HAProxy", drivers: DRIVERS, comparedWith: "pgbouncer" },
};

/** What an application is told about its database. */
export type Target =
  | { readonly kind: "nodes"; readonly urls: Readonly<Record<string, string>> }
  | { readonly kind: "hosts"; readonly url: string }
  | {
    readonly kind: "split";
    readonly writer: string;
    readonly reader: string;
    readonly isPooled: boolean;
  };

/** holdfast on each of the ways, and the bare drivers that it is compared with there. */
export function contestantsOf(ways: readonly WayName[]): readonly Contestant[] {
  const compared = ways.map((way) => WAYS[way].comparedWith);
  return WAY_NAMES.flatMap((way) => WAYS[way].drivers.map((driver) => ({ way, driver })))
    .filter(({ way, driver }) => (driver === "holdfast" ? ways : compared).includes(way));
}

export function targetOf({ way, driver }: Contestant, ports: Ports): Target {
  const { members, haproxy, pgbouncer } = ports;
  switch (way) {
    case "nodes": {
      const urls = members.map(({ name, postgres }) => [name, urlOf([postgres])] as const);
      return { kind: "nodes", urls: Object.fromEntries(urls) };
    }
    case "url":
      return { kind: "hosts", url: urlOf(members.map(({ postgres }) => postgres)) };
    case "haproxy":
      return {
        kind: "split",
        writer: urlOf([haproxy.primary]),
        reader: urlOf([haproxy.replicas]),
        isPooled: false,
      };
    case "pgbouncer":
      return {
        kind: "split",
        writer: urlOf([pgbouncer], pooledDatabase(driver, "primary")),
        reader: urlOf([pgbouncer], pooledDatabase(driver, "replicas")),
        isPooled: true,
      };
  }
}
