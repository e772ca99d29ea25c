import { describe } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import * as source from "./bundled.ts";
import { contractInVitest } from "./connector/in-vitest.ts";
import { loadMinified } from "./minified.ts";

const minified = await loadMinified();

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing).each([
  ["unprepared, minified", false, minified],
  ["prepared", true, source],
])("%s", (_, prepare, { VERSIONS, connectorContract }) => {
  describe.each(VERSIONS)("postgres.js $version", ({ postgresJs }) => {
    let cluster: Cluster;
    contractInVitest(
      postgresJs("postgres://nobody@localhost/none"),
      async () => {
        cluster = await startCluster({ replicas: 0 });
        const url = cluster.primary.url();
        return {
          connector: postgresJs(url, { prepare }),
          refused: postgresJs(url.replace(String(cluster.primary.port), String(await freePort())), {
            prepare,
          }),
          hangUp: async ({ processId }) => {
            await cluster.primary.query("select pg_terminate_backend($1)", [processId]);
          },
        };
      },
      () => cluster.stop(),
      {},
      connectorContract(),
    );
  });
});
