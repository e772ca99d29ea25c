/**
 * Where each call brings its own credentials, an endpoint's role may be unknown only because another caller had no valid
 * ones. The call then asks for the role itself.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import { probe } from "../health/probe.ts";
import { remainingMs } from "./operation.ts";
import type { Operation } from "./state.ts";

/** Asks once for each call. `undefined`: there is nothing to ask. Never rejects. */
export function askAsCaller(operation: Operation): Promise<unknown> | undefined {
  const { scope, scope: { client, pending: { probes } }, signal } = operation;
  const unknown = [...client.endpoints.values()].filter((endpoint) =>
    endpoint.lacksCredentials === true && endpoint.member.role === "unknown"
  );
  if (unknown.length === 0 || operation.hasAskedRoles === true) return undefined;
  operation.hasAskedRoles = true;
  const ask = async (): Promise<void> => {
    // A probe under way has the credentials of another caller.
    while (unknown.some((one) => probes.has(one))) await Promise.all(probes.values());
    const rest = unknown.filter((one) => one.lacksCredentials);
    await Promise.all(rest.map((one) => probe(scope, one)));
  };
  const { clock } = client.runtime;
  return wait(scope, signal, remainingMs(operation, clock.now()), ask())
    .then(() => operation.now = clock.now());
}
