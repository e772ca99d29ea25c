/**
 * Names the pools of the clients that report to one provider. The semantic conventions require a
 * `db.client.connection.pool.name` that is unique in the application, because a series keeps one value per collection.
 *
 * @module
 */

import type { EndpointStats, Holdfast, Session } from "../../../mod.ts";
import { declaredId } from "../../../src/model/endpoint.ts";

/** What `meterPools` needs of a client. */
export type MeteredClient = Pick<Holdfast, "stats">;

/** A pool with its unique name. */
export interface NamedPool {
  readonly name: string;
  readonly db: MeteredClient;
  readonly endpoint: EndpointStats;
}

/**
 * The pools of the clients. One that is among `before` keeps its name, so that its series stays its own. A new one takes
 * the first free name, so that the number of series does not grow with the clients that come and go.
 */
export function namePools(
  clients: readonly MeteredClient[],
  before: readonly NamedPool[],
): readonly NamedPool[] {
  const pools = clients.flatMap((db) =>
    db.stats().endpoints.map((endpoint) => {
      const known = before.find((one) => one.db === db && one.endpoint.id === endpoint.id);
      const isSame = known !== undefined && hostsOf(known.endpoint) === hostsOf(endpoint);
      return { db, endpoint, name: isSame ? known.name : undefined };
    })
  );
  const taken = new Set(pools.map(({ name }) => name));
  const takeFree = (plain: string): string => {
    let name = plain;
    for (let number = 2; taken.has(name); number++) name = `${plain}#${number}`;
    taken.add(name);
    return name;
  };
  return pools.map(({ db, endpoint, name }) => ({
    db,
    endpoint,
    name: name ?? takeFree(plainName(db, endpoint)),
  }));
}

/** Whether the client has been closed, and its last calls have ended. */
export function isClosed(db: MeteredClient): boolean {
  return stateOf(db)?.over === true;
}

/** `host:port/database`, as the conventions propose. The statistics leave out an address that may hold a secret. */
function plainName(db: MeteredClient, endpoint: EndpointStats): string {
  const hosts = hostsOf(endpoint);
  if (hosts === "") return endpoint.id;
  const { connector } = [...stateOf(db)?.endpoints.values() ?? []]
    .find(({ id }) => declaredId(id) === endpoint.id) ?? {};
  // PlanetScale's connector has the user's name there, which is a part of the credentials.
  const database = connector?.dialect === "postgres" && connector.serverAddress?.database;
  return database ? `${hosts}/${database}` : hosts;
}

/** All hosts, since the one in use changes in a failover. */
function hostsOf(endpoint: EndpointStats): string {
  return (endpoint.hosts ?? [endpoint]).flatMap(({ address }) => address ?? []).join();
}

/** `undefined` for an object that only has `stats`. */
function stateOf(db: Partial<Holdfast>): Session["~parts"]["client"] | undefined {
  return db["~current"]?.()["~parts"].client;
}
