import { describe } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { contractInVitest } from "../../contract/connector/in-vitest.ts";
import { loadMinified } from "../../contract/minified.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { type Double, startDouble } from "../planetscale/double.ts";
import { type MysqlPair, startMysql, whyNoMysql } from "../planetscale/mysql.ts";
import { type Far, startFar } from "./far.ts";

const minified = await loadMinified();

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(
  `remote(), minified, over the real app and PostgreSQL ${missing ?? ""}`,
  () => {
    let cluster: Cluster;
    let far: Far;
    contractInVitest(
      remote({ url: "https://nowhere.invalid", token: "t" }),
      async () => {
        cluster = await startCluster({ replicas: 0 });
        far = await startFar(cluster);
        return {
          connector: minified.remote(far.options()),
          refused: minified.remote({ url: `http://127.0.0.1:${await freePort()}`, token: "t" }),
        };
      },
      async () => {
        await far?.close();
        await cluster?.stop();
      },
      {},
      minified.connectorContract(),
    );
  },
);

const missingMysql = whyNoMysql();
if (missingMysql) console.error(missingMysql);

describe.skipIf(missingMysql)(
  `remote() over the real app and MySQL ${missingMysql ?? ""}`,
  () => {
    let pair: MysqlPair;
    let double: Double;
    let far: Far;
    const dialect = "mysql";
    contractInVitest(remote({ url: "https://nowhere.invalid", token: "t", dialect }), async () => {
      pair = await startMysql();
      double = await startDouble(pair);
      far = await startFar(planetscale(double.url()));
      return {
        connector: remote({ ...far.options(), dialect }),
        refused: remote({ url: `http://127.0.0.1:${await freePort()}`, token: "t", dialect }),
      };
    }, async () => {
      await far?.close();
      await double?.[Symbol.asyncDispose]();
      await pair?.stop();
    });
  },
);
