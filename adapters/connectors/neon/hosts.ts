/**
 * What a host name says about the service behind it.
 *
 * @module
 */

export const NEON_HOST: RegExp = /\.neon\.(?:tech|build)$/i;

/** PlanetScale Postgres, which has both of Neon's protocols (PlanetScale docs, "Neon serverless driver"). */
export const PLANETSCALE_HOST: RegExp = /\.psdb\.cloud$/i;

interface Address {
  readonly host: string;
  readonly port: number | undefined;
  readonly options: string | undefined;
}

/** Whether the address is that of the service's PgBouncer, which runs in transaction mode. */
export function isPoolerAddress({ host, port, options = "" }: Address): boolean {
  if (PLANETSCALE_HOST.test(host)) return port === 6432;
  return /^ep-[^.]*-pooler\./i.test(host) || /\b(?:endpoint|project)=\S+-pooler\b/.test(options);
}
