/**
 * Makes one member for each host of an endpoint, so that hosts have the health checks, circuit breakers, roles and retries of
 * separate endpoints.
 *
 * @module
 */

import { hostId } from "../model/endpoint.ts";
import type { Connector, SeveralHosts } from "../ports/connector.ts";
import { MAX_ID_LENGTH } from "../sharing/rules/state.ts";
import type { ConfiguredEndpoint } from "./settings.ts";

/** The members for a declared endpoint. `isAlone`: the client has no other. */
export function splitHosts(config: ConfiguredEndpoint, isAlone: boolean): ConfiguredEndpoint[] {
  const { endpoint, connector } = config;
  const hosts = offeredBy(connector);
  // With `followAt` all hosts lead to one server, which takes part in failovers. Health checks would wake one that sleeps.
  if (hosts === undefined || connector.followAt !== undefined || connector.scalesToZero === true) {
    return [config];
  }
  // Where there is no other endpoint, the primary among these hosts has to take the writes.
  const isFree = hosts.wanted === "preferStandby" && isAlone;
  const wanted = hosts.wanted !== "preferStandby" ? hosts.wanted : isFree ? undefined : "standby";
  const reader = wanted === "standby" ? { role: "replica", access: "readOnly" } as const : {};
  const { each, needsWrites } = hosts;
  return [...each.keys()].map((name, i) => {
    const named = hostId(endpoint.id, name);
    const id = named.length > MAX_ID_LENGTH ? hostId(endpoint.id, String(i + 1)) : named;
    return {
      ...config,
      endpoint: { ...endpoint, ...reader, id, host: { of: endpoint, name, wanted, needsWrites } },
      connector: toHost(connector, name),
    };
  });
}

function offeredBy(connector: Connector): SeveralHosts["hosts"] {
  return (connector.connect as SeveralHosts).hosts; // absent on most
}

function toHost(connector: Connector, name: string): Connector {
  return {
    ...connector,
    connect: offeredBy(connector)?.each.get(name) ?? ((options) => connector.connect(options)),
    renew: () => toHost(connector.renew?.() ?? connector, name),
  };
}
