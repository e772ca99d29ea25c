import { describe } from "vitest";
import {
  postgres,
  type PostgresConnector,
} from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { contractInVitest } from "../../../contract/connector/in-vitest.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const nowhere = { connectionString: "postgres://u:p@127.0.0.1:9/postgres?sslmode=disable" };

const OPENED_LATE = "its first statement opens the line: until then nothing was sent";

describe.skipIf(missing)(`postgres({ hyperdrive }) ${missing ?? ""}`, () => {
  describe.each<readonly [string, boolean, boolean]>([
    ["with caching", true, false],
    ["without caching", false, false],
    ["with a cached and an uncached binding", true, true],
  ])("%s", (_, cached, isBeside) => {
    let cluster: Cluster;
    let double: Double;
    contractInVitest(postgres({ hyperdrive: nowhere, cached }), async () => {
      // Nobody cancels through Hyperdrive: only so does a server notice that a session's client is gone.
      const settings = { client_connection_check_interval: "100ms" };
      cluster = await startCluster({ replicas: 0, settings });
      double = await startDouble(cluster.primary.port);
      double.cache.enabled = cached;
      // So that what follows in a case may meet another session.
      await double.warm(2);
      const by = (hyperdrive: typeof nowhere): PostgresConnector =>
        postgres({ hyperdrive, cached, ...(isBeside ? { fresh: hyperdrive } : {}) });
      return {
        connector: by(double.binding()),
        refused: by(nowhere),
        hangUp: async (connection) => {
          const text = "select pg_backend_pid() as pid";
          const { rows } = await connection.run<{ pid: number }>(text, [], { prepare: false });
          await cluster.primary.query("select pg_terminate_backend($1)", [rows[0]?.pid]);
        },
      };
    }, async () => {
      await double?.close();
      await cluster?.stop();
    }, {
      "onLost: is called when the server closes an idle connection":
        "the line to Hyperdrive stands when the one behind it has ended",
      "lost: before BEGIN, the connection is reported as broken":
        "outside of a transaction no session behind Hyperdrive is this connection's",
      ...(isBeside
        ? {
          "connection: destroy() fails a running statement as sent": OPENED_LATE,
          "deadline: an aborted write has an unknown outcome and does not block later writes":
            OPENED_LATE,
        }
        : {}),
    });
  });
});
