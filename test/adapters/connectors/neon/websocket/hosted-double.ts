/** The stand-in under the host names of the services, for the tests of one `describe`. */

import { afterAll, beforeAll, beforeEach } from "vitest";
import type { NeonOptions } from "../../../../../adapters/connectors/neon/mod.ts";
import { type Cluster, ORDINARY, startCluster, until } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../double.ts";

export const NEON = "ep-one.eu-central-1.aws.neon.tech";

export class HostedDouble {
  cluster!: Cluster;
  double!: Double;
  /** The URLs that the connector has asked for. */
  readonly asked: Set<string> = new Set();

  constructor() {
    beforeAll(async () => {
      this.cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "pw" });
      this.double = await startDouble(this.cluster.primary.port);
    });
    beforeEach(async () => {
      await this.untilOpen(0);
      Object.assign(this.double, {
        login: "neon",
        upgrade: "none",
        fault: { kind: "none" },
        sockets: 0,
      });
      this.double.frames.length = 0;
      this.asked.clear();
    });
    afterAll(async () => {
      await this.double?.close();
      await this.cluster?.stop();
    });
  }

  /** Options with the default addresses, all of which lead to the stand-in. */
  options(host: string = NEON, user: string = ORDINARY, double: Double = this.double): NeonOptions {
    const { sqlUrl, webSocketUrl } = double.options();
    const { asked } = this;
    return {
      url: `postgres://${user}:pw@${host}/postgres`,
      fetch: (url, init) => {
        asked.add(url);
        return fetch(sqlUrl, init);
      },
      webSocket: class extends WebSocket {
        constructor(url: string) {
          super(webSocketUrl);
          asked.add(url);
        }
      },
    };
  }

  async untilOpen(count: number): Promise<void> {
    await until(() => this.double.open === count, { what: `${count} open WebSockets` });
  }
}
