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
  // Nothing listens until all are chosen, so a port could be drawn twice.
  const taken = new Set<number>();
  const next = async (): Promise<number> => {
    const port = await freePort();
    if (taken.has(port)) return await next();
    taken.add(port);
    return port;
  };
  const members: MemberPorts[] = [];
  for (const name of ["a", "b", "c"]) {
    members.push({ name, postgres: await next(), api: await next() });
  }
  return {
    etcd: { clients: await next(), peers: await next() },
    members,
    haproxy: { primary: await next(), replicas: await next(), stats: await next() },
    pgbouncer: await next(),
  };
}

/** The application's URL, with one host for each port. */
export function urlOf(ports: readonly number[], database: string = DATABASE): string {
  const hosts = ports.map((port) => `127.0.0.1:${port}`).join(",");
  return `postgres://${ROLE}:${PASSWORD}@${hosts}/${database}`;
}
