/**
 * The name by which a store knows a server: a hash of its address.
 *
 * @module
 */

import { digest } from "../../../model/digest.ts";
import { declaredId, type Endpoint } from "../../../model/endpoint.ts";
import type { ServerName } from "../../../model/shared-state.ts";
import type { Connector } from "../../../ports/connector.ts";
import type { ServerAddress } from "../../../ports/server-address.ts";

/** An endpoint, or one of its hosts, with the connector that has its address. */
export interface AddressedEndpoint {
  readonly endpoint: Endpoint;
  readonly connector: Connector;
}

/** The part of a user's name by which a pooler selects the server: `app.project`, `app@server`, `app.branch|replica`. */
const TENANT = /[.@|][^.@]*$/;
/** The same in the startup parameter `options`, for Neon, Supavisor and CockroachDB. */
const TENANT_OPTION = /(?<![\w.])(?:endpoint|project|reference|cluster)=\S+/;

function serverAt({ hosts, user = "", database, options = "", target }: ServerAddress): string {
  const places = hosts.map((host) =>
    host.toLowerCase().replaceAll(/[[\]]|-pooler(?=\..*\.neon\.tech:)/g, "")
  );
  const tenant = [TENANT.exec(user)?.[0], TENANT_OPTION.exec(options)?.[0]];
  return digest([places.toSorted(), database || user, tenant, target].join("\n"));
}

/**
 * The names of a client's endpoints, and of each host of those that have several. `undefined`: no connector has an
 * address, and the store goes by the ids.
 */
export function serverNames(
  members: readonly AddressedEndpoint[],
): readonly ServerName[] | undefined {
  const addresses = new Map<string, ServerAddress | undefined>();
  for (const { endpoint: { id, host }, connector: { serverAddress } } of members) {
    addresses.set(declaredId(id), serverAddress);
    if (host) {
      addresses.set(id, serverAddress && { ...serverAddress, hosts: [host.name] });
    }
  }
  const names = [...addresses].map(([id, address]) => ({
    id,
    server: address ? serverAt(address) : "",
  }));
  return names.some(({ server }) => server !== "") ? names : undefined;
}

/** The databases that have one of these servers. */
export function databasesOf(
  names: readonly ServerName[],
  known: readonly (ServerName & { readonly database: number })[],
): readonly number[] {
  return known.filter(({ server }) => server !== "" && names.some((one) => one.server === server))
    .map(({ database }) => database);
}

/**
 * Finds each name among the known servers of its database, and returns them by the name's id. The id decides only between
 * two endpoints of one server, and for an endpoint without an address.
 */
export function matchServers<T extends ServerName>(
  names: readonly ServerName[],
  known: readonly T[],
): ReadonlyMap<string, T> {
  const matches = new Map<string, T>();
  const free = [...known];
  for (const needsId of [true, false]) {
    for (const { id, server } of names.filter((one) => !matches.has(one.id))) {
      const match = free.find((one) =>
        one.server === server && (needsId ? one.id === id : server !== "")
      );
      if (match === undefined) continue;
      matches.set(id, match);
      free.splice(free.indexOf(match), 1);
    }
  }
  return matches;
}
