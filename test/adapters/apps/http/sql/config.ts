/** The configuration that the Node and workerd test servers share. */

import type { HttpApiOptions } from "../../../../../adapters/apps/http/mod.ts";
import type { HoldfastOptions } from "../../../../../mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import type { Cluster } from "../../../../support/cluster/mod.ts";

/** A test server's configuration. It must be serializable as JSON. */
export interface SqlServerConfig {
  readonly servers: readonly {
    readonly id: string;
    readonly url: string;
    readonly role: "primary" | "replica";
  }[];
  readonly options: Pick<HttpApiOptions, "tokens" | "limits">;
}

export function configFor(cluster: Cluster, options: SqlServerConfig["options"]): SqlServerConfig {
  return {
    servers: cluster.nodes.map((node) => ({
      id: node.name,
      url: node.url(),
      role: node === cluster.primary ? "primary" : "replica",
    })),
    options,
  };
}

/** Client options with automatic failover and exactly-once writes. */
export function holdfastOptions({ servers }: SqlServerConfig): HoldfastOptions {
  return {
    endpoints: servers.map(({ id, url, role }) => ({ id, role, connector: postgres(url) })),
    recovery: { failover: "automatic", synchronous: 1 },
    tokens: { exactlyOnce: true },
    alerts: false,
  };
}
