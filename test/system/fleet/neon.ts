/** Neon's HTTP address for a region, with an endpoint for each server of the cluster. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Cluster, ClusterNode } from "../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";

const REGION = "eu-central-1.aws.neon.tech";
export const NEON_HOST: string = `api.${REGION}`;

export function neonUrlOf(node: ClusterNode): string {
  return Object.assign(new URL(node.url()), { hostname: `ep-${node.port}.${REGION}`, port: "" })
    .href;
}

/**
 * At Neon an endpoint keeps its role, and a failed compute is replaced behind its address
 * (neon.com/docs/introduction/high-availability). So the first endpoint leads to the current primary, and that of a
 * promoted replica to the other replica.
 */
export async function startNeon(
  cluster: Cluster,
  currentPrimary: () => ClusterNode,
): Promise<AsyncDisposable & { readonly port: number }> {
  const doubles = new Map<ClusterNode | undefined, Double>();
  for (const node of cluster.nodes) doubles.set(node, await startDouble(node.port));
  const computeOf = (url: string): ClusterNode | undefined => {
    const node = cluster.nodes.find(({ port }) => url.includes(`@ep-${port}.`));
    if (node === cluster.primary) return currentPrimary();
    return node === currentPrimary() ? cluster.replicas.find((other) => other !== node) : node;
  };
  const server = createServer((request, response) => {
    const compute = computeOf(String(request.headers["neon-connection-string"]));
    void doubles.get(compute)?.answer(request, response).catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      for (const double of doubles.values()) await double.close();
    },
  };
}
