/** Neon, PlanetScale, Upstash and another holdfast for a Next.js application, all on this machine. */

import { Redis } from "ioredis";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import { startFar } from "../../adapters/connectors/remote/far.ts";
import { startUpstash } from "../../adapters/stores/redis/upstash-server.ts";
import { startRedis } from "../../adapters/stores/redis/redis-server.ts";
import type { Cluster } from "../../support/cluster/mod.ts";
import type { NextApplication } from "./application.ts";

const NEON_HOST = "ep-main.eu-central-1.aws.neon.tech";

/** Node's options for a process that is to reach the stand-ins. */
export const TO_STAND_INS: readonly string[] = ["--require", "./hosts.cjs"];

/** Starts them, gives the application their addresses, and returns a client of the Redis behind Upstash. */
export async function startStandIns(
  resources: AsyncDisposableStack,
  app: NextApplication,
  cluster: Cluster,
  planetscaleUrl: string,
): Promise<Redis> {
  const neon = resources.use(await startDouble(cluster.primary.port));
  neon.login = "neon";
  const far = resources.use(await startFar(cluster));
  const redisServer = resources.adopt(await startRedis(), ({ stop }) => stop());
  const redis = resources.adopt(new Redis(redisServer.url), (client) => client.disconnect());
  const upstash = await startUpstash(([command = "", ...args]) => redis.call(command, ...args));
  resources.defer(upstash.stop);
  const { username, password, port } = new URL(planetscaleUrl);

  app.write({
    "hosts.cjs": redirectingTls({
      [NEON_HOST]: neon.port,
      [NEON_HOST.replace("ep-main", "ep-other")]: neon.port,
      [NEON_HOST.replace("ep-main", "api")]: neon.port,
      "aws.connect.psdb.cloud": Number(port),
      "db.example.com": far.port,
      "shop.upstash.io": Number(new URL(upstash.url).port),
    }),
  });
  app.setVariables({
    NEON_URL: `postgresql://${cluster.user}:pw@${NEON_HOST}/postgres?sslmode=require`,
    PLANETSCALE_URL: `mysql://${username}:${password}@aws.connect.psdb.cloud/app`,
    UPSTASH_TOKEN: upstash.token,
  });
  return redis;
}

/** A script for `node --require`, which leads TLS for each host to the port of its stand-in. Any other host fails. */
function redirectingTls(ports: Readonly<Record<string, number>>): string {
  return `globalThis.hasStandIns = true;
require("node:tls").connect = ({ host }) => {
  const port = ${JSON.stringify(ports)}[host];
  if (port === undefined) throw new Error(host + " has no stand-in");
  const socket = require("node:net").connect(port, "127.0.0.1", () => socket.emit("secureConnect"));
  return socket;
};`;
}
