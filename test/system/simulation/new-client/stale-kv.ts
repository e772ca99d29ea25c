/** Workers KV at its slowest: a region sees its own writes at once, and those of others a minute later. */

import type { KvNamespace } from "../../../../adapters/stores/workers-kv/mod.ts";
import { link } from "../invocations/link.ts";
import type { World } from "../invocations/world.ts";

export const KV_AGE_MS = 60_000;

export function staleKvNamespace(world: World): KvNamespace {
  const { agenda } = world;
  const send = link(world, Infinity);
  const writes: { key: string; value: string; region: number; at: number }[] = [];
  return {
    get: (key) =>
      send(() =>
        writes.findLast((one) =>
          one.key === key &&
          (one.region === world.current.region || agenda.now - one.at >= KV_AGE_MS)
        )?.value ?? null
      ),
    put: (key, value) =>
      send(() => {
        if (writes.some((one) => one.key === key && agenda.now - one.at < 1_000)) {
          throw new Error("KV PUT failed: 429 Too Many Requests");
        }
        writes.push({ key, value, region: world.current.region, at: agenda.now });
      }),
  };
}
