/**
 * Finds a client's endpoints by their place in the topology.
 *
 * @module
 */

import type { Member } from "../model/topology.ts";

interface Endpoints<E> {
  readonly endpoints: ReadonlyMap<string, E>;
}

/** The endpoints of the members, without those that were removed meanwhile. */
export function endpointsOf<E>({ endpoints }: Endpoints<E>, members: readonly Member[]): E[] {
  return members.flatMap(({ endpoint }) => endpoints.get(endpoint.id) ?? []);
}
