import { describe } from "vitest";
import { postgres } from "../../adapters/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../cluster/mod.ts";
import { freePort } from "../cluster/place.ts";
import { contractInVitest } from "./connector/in-vitest.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`a real PostgreSQL ${missing ?? ""}`, () => {
  describe.each([
    ["postgres()", {}],
    ["postgres() with transforms", { transform: { undefined: null } }],
    ["postgres() unprepared", { prepare: false }],
  ])("%s", (_, options) => {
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
    );
  });
});
