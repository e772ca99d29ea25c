/** One server whose sessions are in a time zone that no client is told, behind every PostgreSQL connector. */

import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import type { Connector } from "../../../../../mod.ts";
import type { Cluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";
import { VERSIONS } from "../../../connectors/postgres-js/versions.ts";
import { startFar } from "../../../connectors/remote/far.ts";

export const CONNECTORS = ["postgres", "postgres.js 3", "postgres.js 4", "neon", "remote"] as const;
export type ConnectorName = typeof CONNECTORS[number];

export interface EveryConnector extends AsyncDisposable {
  readonly double: Double;
  connector(name: ConnectorName): Connector;
}

/** Sets the zone of the cluster's new sessions. */
export async function everyConnector(cluster: Cluster, zone: string): Promise<EveryConnector> {
  const { primary } = cluster;
  await primary.query(`alter role all set timezone = '${zone}'`);
  const [double, far] = await Promise.all([startDouble(primary.port), startFar(cluster)]);
  const make = {
    postgres: () => postgres(primary.url()),
    "postgres.js 3": () => VERSIONS[0]!.postgresJs(primary.url()),
    "postgres.js 4": () => VERSIONS[1]!.postgresJs(primary.url()),
    neon: () => neon(double.options()),
    remote: () => remote(far.options()),
  };
  return {
    double,
    connector: (name) => make[name](),
    [Symbol.asyncDispose]: async () => void await Promise.all([far.close(), double.close()]),
  };
}
