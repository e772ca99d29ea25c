import { describe } from "vitest";
import * as source from "./bundled.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { contractInVitest } from "./connector/in-vitest.ts";
import { loadMinified } from "./minified.ts";

const minified = await loadMinified();

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`a real PostgreSQL ${missing ?? ""}`, () => {
  describe.each([
    ["postgres()", {}, source],
    [
      "postgres() with transforms, minified",
      { transform: { row: (row: object) => row } },
      minified,
    ],
    ["postgres() unprepared", { prepare: false }, source],
  ])("%s", (_, options, { postgres, connectorContract }) => {
    let cluster: Cluster;
    contractInVitest(
      postgres({ url: "postgres://nobody@localhost/none" }),
      async () => {
        cluster = await startCluster({ replicas: 0 });
        const { port } = cluster.primary;
        const url = cluster.primary.url();
        return {
          connector: postgres({ url, ...options }),
          refused: postgres({
            url: url.replace(String(port), String(await freePort())),
            ...options,
          }),
          hangUp: async (connection) => {
            const text = "select pg_backend_pid() as pid";
            const { rows } = await connection.run<{ pid: number }>(text, [], { prepare: false });
            await cluster.primary.query("select pg_terminate_backend($1)", [rows[0]?.pid]);
          },
        };
      },
      () => cluster.stop(),
      {},
      connectorContract(),
    );
  });
});
