/**
 * Where the platform listens, all on 127.0.0.1, and who logs in there.
 */

import { freePort } from "../../../support/cluster/place.ts";

export interface MemberPorts {
  readonly name: string;
  readonly postgres: number;
  /** Patroni's REST API. */
  readonly api: number;
}

export interface Ports {
  readonly etcd: { readonly clients: number; readonly peers: number };
  readonly members: readonly MemberPorts[];
  readonly haproxy: { readonly primary: number; readonly replicas: number; readonly stats: number };
  readonly pgbouncer: number;
}

export const DATABASE = "shop";
export const PASSWORD = "platforms";
/** The application's role: it owns the database, and was granted nothing. */
export const ROLE = "app";
export const SUPERUSER = "postgres";

export async function choosePorts(): Promise<Ports> {
  const members: MemberPorts[] = [];
  for (const name of ["a", "b", "c"]) {
    members.push({ name, postgres: await freePort(), api: await freePort() });
  }
  return {
    etcd: { clients: await freePort(), peers: await freePort() },
    members,
    haproxy: { primary: await freePort(), replicas: await freePort(), stats: await freePort() },
    pgbouncer: await freePort(),
  };
}

/** The application's URL, with one host for each port. */
export function urlOf(ports: readonly number[], database: string = DATABASE): string {
  const hosts = ports.map((port) => `127.0.0.1:${port}`).join(",");
  return `postgres://${ROLE}:${PASSWORD}@${hosts}/${database}`;
}
