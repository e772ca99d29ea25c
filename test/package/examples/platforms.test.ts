/**
 * `examples/deno` and `examples/bun` as they are, in processes of their own, over a real primary and a replica
 * that dies on the way.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../scripts/step.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import {
  type RedisServer,
  startRedis,
  whyNoRedis,
} from "../../adapters/stores/redis/redis-server.ts";
import { type Ask, journey, readBack, stockUp, TOKEN } from "./journey.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const missing = whyNoCluster();
if (missing) console.error(missing);
const noRedis = whyNoRedis();
if (noRedis) console.error(`${noRedis}: examples/bun runs without its store`);

/** By the permissions that its README names. */
const DENO = ["run", "--unstable-kv", "--allow-net", "--allow-env", "examples/deno/main.ts"];
const BUN = ["examples/bun/main.ts"];

test("examples/deno and examples/bun type-check", async () => {
  const checked = await run("deno", ["check", "--quiet", "--unstable-kv", "examples/deno/main.ts"]);
  expect(checked).toMatchObject({ code: 0 });
  expect(await run("tsc", ["-p", "examples/bun"])).toMatchObject({ code: 0, stdout: "" });
});

describe.skipIf(missing).each([
  ["deno", DENO],
  ["bun", BUN],
])(`examples/%s ${missing ?? ""}`, (command, args) => {
  let cluster: Cluster;
  let redis: RedisServer | undefined;
  let child: ChildProcess;
  let ask: Ask;
  let said = "";
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await stockUp(cluster);
    if (noRedis === undefined && command === "bun") redis = await startRedis();
    const port = await freePort();
    child = spawn(command, args, {
      cwd: ROOT,
      env: {
        ...process.env,
        PORT: `${port}`,
        DATABASE_URLS: cluster.nodes.map((node) => node.url()).join(" "),
        HOLDFAST_TOKEN: TOKEN,
        ...(redis === undefined ? {} : { REDIS_URL: redis.url }),
      },
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk: Buffer) => said += chunk.toString());
    }
    ask = (path, init) => fetch(`http://127.0.0.1:${port}${path}`, init);
    await until(async () => (await ask("/")).status === 401, {
      what: `examples/${command}`,
      timeoutMs: 45_000,
      detail: () => said,
    });
  });
  afterAll(async () => {
    child?.kill("SIGKILL");
    await redis?.stop();
    await cluster?.stop();
  });

  test("accepts orders and reads from the replica, or from the primary once the replica dies", async () => {
    await journey(ask);
    const replica = await until(() => readBack(ask), { what: "the orders on the replica" });
    expect(replica).toBe("db2");
    await cluster.replicas[0]?.kill();
    expect(await readBack(ask)).toBe("db1");
  });

  test("exits with status 0 on SIGTERM", async () => {
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGTERM");
    expect([await ended, said]).toEqual([0, expect.any(String)]);
  });
});
