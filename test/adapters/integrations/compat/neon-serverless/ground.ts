/** A server behind Neon's stand-in, for the driver and for its drop-in. */

import * as driver from "@neondatabase/serverless";
import { afterAll, beforeAll, beforeEach, onTestFinished } from "vitest";
import { neonConfig } from "../../../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { type Cluster, startCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";

export interface Ground {
  cluster: Cluster;
  double: Double;
  connectionString: string;
  wsProxy: string;
}

/** Each test gets a stand-in at a new address, which no client has reached. */
export function ground(): Ground {
  const place = {} as Ground;
  beforeAll(async () => void (place.cluster = await startCluster({ replicas: 0 })));
  afterAll(() => place.cluster?.stop());
  beforeEach(async () => {
    const double = await startDouble(place.cluster.primary.port);
    const wsProxy = `127.0.0.1:${double.port}/v2`;
    Object.assign(place, { double, wsProxy, connectionString: double.options().url });
    const before = { ...neonConfig };
    const settings = { wsProxy, useSecureWebSocket: false, fetchEndpoint: double.options().sqlUrl };
    Object.assign(neonConfig, settings);
    Object.assign(driver.neonConfig, settings, {
      pipelineConnect: false,
      poolQueryViaFetch: false,
    });
    // Registered first, so that it runs after the test has ended its pools.
    onTestFinished(() => {
      for (const name of Object.keys(neonConfig)) delete neonConfig[name];
      Object.assign(neonConfig, before);
      return double.close();
    });
  });
  return place;
}
