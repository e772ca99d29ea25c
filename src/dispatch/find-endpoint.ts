/**
 * Finds the endpoint that a caller names.
 *
 * @module
 */

import type { ClientState, EndpointState } from "../client/client-state.ts";
import { UsageError } from "../errors.ts";
import { hostInUse, hostsOf } from "../health/hosts.ts";
import { declaredId } from "../model/endpoint.ts";
import { show } from "../ports/inspector.ts";

/** The endpoint with this id; of several hosts, the one in use. Throws a `UsageError` that names the known ones. */
export function endpointOf(client: ClientState, id: string): EndpointState {
  const endpoint = hostInUse(hostsOf(client, id));
  if (endpoint) return endpoint;
  const known = [...new Set([...client.endpoints.keys()].map(declaredId))].join(", ");
  throw new UsageError(`There is no endpoint with the id ${show(id)}; endpoints: ${known}`);
}

/** As `endpointOf`, with all its hosts. */
export function allHostsOf(client: ClientState, id: string): readonly EndpointState[] {
  endpointOf(client, id);
  return hostsOf(client, id);
}
