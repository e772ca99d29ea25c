/** The part of `npm run test:fleet` that CI runs: each runtime and store, nearby, with short phases. */

import { describe, expect, test } from "vitest";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { whyNoRedis } from "../../adapters/stores/redis/redis-server.ts";
import { EVENTS } from "./events.ts";
import { play } from "./fleet.ts";
import { isLostWrite } from "./history.ts";
import { faultsOf } from "./judge.ts";
import { SETUPS } from "./setups.ts";

function briefly(event: keyof typeof EVENTS, ...names: string[]): ReturnType<typeof play> {
  const setups = SETUPS.filter(({ name }) => names.includes(name));
  expect(setups).toHaveLength(names.length);
  return play(EVENTS[event], { setups, distance: "near", maxSeconds: 2 });
}

describe.skipIf(whyNoCluster() ?? whyNoRedis())("clients of one call", { timeout: 240_000 }, () => {
  test("read while a replica is frozen, and use it again afterwards", async () => {
    const calls = await briefly("frozen", "workerd", "workerd-object", "node-redis", "edge-neon");
    expect(faultsOf(calls)).toEqual([]);
  });

  test("lose no write to an old primary, where the bare driver does", async () => {
    const calls = await briefly("idle-failover", "pg", "workerd-kv", "deno-kv", "bun");
    expect(faultsOf(calls)).toEqual([]);
    expect(calls.filter(isLostWrite).map(({ setup }) => setup.name)).toContain("pg");
  });
});
