/** What an edge endpoint over a cluster is made of, here and in workerd. */

import type { EdgeOptions } from "../../../adapters/http/mod.ts";
import type { HoldfastOptions } from "../../../mod.ts";
import { postgres } from "../../../adapters/postgres/mod.ts";
import type { Cluster } from "../../cluster/mod.ts";

/** As JSON. */
export interface SqlTerms {
  readonly servers: readonly {
    readonly id: string;
    readonly url: string;
    readonly role: "primary" | "replica";
  }[];
  readonly options: Pick<EdgeOptions, "tokens" | "limits">;
}

export function termsOn(cluster: Cluster, options: SqlTerms["options"]): SqlTerms {
  return {
    servers: cluster.nodes.map((node) => ({
      id: node.name,
      url: node.url(),
      role: node === cluster.primary ? "primary" : "replica",
    })),
    options,
  };
}

/** It replaces a dead primary by itself, and commits each write once. */
export function holdfastOptions({ servers }: SqlTerms): HoldfastOptions {
  return {
    endpoints: servers.map(({ id, url, role }) => ({ id, role, connector: postgres(url) })),
    recovery: { failover: "automatic", synchronous: 1 },
    tokens: { exactlyOnce: true },
    alerts: false,
  };
}
