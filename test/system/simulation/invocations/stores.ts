/** holdfast's own stores over simulated Workers KV, Upstash and Deno KV, which count what their vendors bill. */

import {
  type DenoKv,
  type DenoKvAtomic,
  type DenoKvCheck,
  type DenoKvEntry,
  type DenoKvKey,
  denoKvStore,
} from "../../../../adapters/stores/deno-kv/mod.ts";
import { durableObject } from "../../../../adapters/stores/durable-object/mod.ts";
import {
  redisStore,
  type UpstashClient,
  viaUpstash,
} from "../../../../adapters/stores/redis/mod.ts";
import { type KvNamespace, workersKv } from "../../../../adapters/stores/workers-kv/mod.ts";
import type { HoldfastOptions } from "../../../../src/options/types.ts";
import type { Store } from "../../../../src/ports/store.ts";
import { objectNamespace } from "./durable-object.ts";
import { link } from "./link.ts";
import type { World } from "./world.ts";

export const STORES = ["none", "object", "object+kv", "kv", "redis", "deno-kv"] as const;
export type StoreName = typeof STORES[number];

/** The capacity assumed for Redis and Deno KV. */
const REQUESTS_PER_SECOND = 10_000;

/** Starts the vendor's side. The returned function creates one client's store. */
export function startStore(
  world: World,
  name: StoreName,
  coordinatorOptions: () => HoldfastOptions,
  kv: KvNamespace = kvNamespace(world),
): () => Store | undefined {
  const object = objectNamespace(world, coordinatorOptions);
  const redis = upstash(world);
  const deno = denoKv(world);
  return {
    "none": () => undefined,
    "object": () => durableObject(object),
    "object+kv": () => durableObject(object, { bootstrap: workersKv(kv) }),
    "kv": () => workersKv(kv),
    "redis": () => redisStore({ client: viaUpstash(redis), key: "notes" }),
    "deno-kv": () => denoKvStore({ kv: deno }),
  }[name];
}

/** Each region caches what it read, and sees its own writes at once. A key takes one write a second. */
function kvNamespace(world: World): KvNamespace {
  const { agenda, usage } = world;
  const send = link(world, Infinity);
  const stored = new Map<string, { readonly value: string; readonly at: number }>();
  const cached = new Map<string, { readonly value: string | null; readonly until: number }>();
  return {
    get: (key, { cacheTtl = 60 }) =>
      send(() => {
        usage.kvReads++;
        const here = `${world.current.region} ${key}`;
        const hit = cached.get(here);
        if (hit !== undefined && hit.until > agenda.now) return hit.value;
        const value = stored.get(key)?.value ?? null;
        cached.set(here, { value, until: agenda.now + cacheTtl * 1_000 });
        return value;
      }),
    put: (key, value) =>
      send(() => {
        usage.kvWrites++;
        if (agenda.now - (stored.get(key)?.at ?? -Infinity) < 1_000) {
          throw new Error("KV PUT failed: 429 Too Many Requests");
        }
        stored.set(key, { value, at: agenda.now });
        cached.delete(`${world.current.region} ${key}`);
      }),
  };
}

/** Answers as `adapters/stores/redis/script.ts` does, and counts EVAL and each command inside it. */
function upstash(world: World): UpstashClient & { hmget(key: string): Promise<unknown> } {
  const { usage } = world;
  const send = link(world, REQUESTS_PER_SECOND);
  const states = new Map<string, { readonly mark: number; readonly text: string }>();
  const leases = new Map<string, { holder: string; token: number; till: number }>();

  function state(key: string, [op, expected, text = ""]: string[], now: number): string {
    const was = states.get(key) ?? { mark: 0, text: "" };
    if (op === "get" || `${was.mark}` !== expected) return `0 ${was.mark} ${now} ${was.text}`;
    const mark = Math.max(was.mark + 1, now);
    usage.redisCommands += 2; // HSET, PEXPIRE
    states.set(key, { mark, text });
    return `1 ${mark} ${now}`;
  }

  function lease(key: string, [op, holder = "", ttlMs]: string[], now: number): string {
    const was = leases.get(key) ?? { holder, token: 0, till: 0 };
    if (was.till > now && was.holder !== holder) return `0 ${was.token} ${was.till - now}`;
    if (op === "unlease") {
      usage.redisCommands++; // HSET
      was.till = 0;
      return `1 ${was.token} 0`;
    }
    const token = was.till > now ? was.token : Math.max(was.token + 1, now);
    usage.redisCommands += 2; // HSET, PEXPIRE
    leases.set(key, { holder, token, till: now + Number(ttlMs) });
    return `1 ${token} ${ttlMs}`;
  }

  return {
    hmget: (key) =>
      send(() => {
        usage.redisCommands++;
        const was = states.get(key);
        return was === undefined ? [null, null] : [`${was.mark}`, was.text];
      }),
    eval: (_script, [key = ""], args) =>
      send(() => {
        usage.redisCommands += 3; // EVAL, TIME, HMGET
        return (args[0]?.endsWith("lease") ? lease : state)(key, args, Date.now());
      }),
  };
}

/** A read unit is 4 KiB and a write unit 1 KiB. A commit that fails its check is counted too. */
function denoKv(world: World): DenoKv {
  const { usage } = world;
  const send = link(world, REQUESTS_PER_SECOND);
  const entries = new Map<string, DenoKvEntry>();
  let commits = 0;
  const entryOf = (key: DenoKvKey): DenoKvEntry =>
    entries.get(key.join("/")) ?? { value: null, versionstamp: null };
  const units = (value: unknown, bytes: number): number =>
    value instanceof Uint8Array ? Math.ceil(value.length / bytes) : 1;

  function atomic(checks: DenoKvCheck[], writes: [DenoKvKey, unknown][]): DenoKvAtomic {
    return {
      check: (...more) => atomic([...checks, ...more], writes),
      set: (key, value) => atomic(checks, [...writes, [key, value]]),
      delete: (key) => atomic(checks, [...writes, [key, null]]),
      commit: () =>
        send(() => {
          for (const [, value] of writes) usage.denoWriteUnits += units(value, 1_024);
          if (checks.some((one) => entryOf(one.key).versionstamp !== one.versionstamp)) {
            return { ok: false };
          }
          const versionstamp = `${++commits}`.padStart(20, "0");
          for (const [key, value] of writes) entries.set(key.join("/"), { value, versionstamp });
          return { ok: true, versionstamp };
        }),
    };
  }

  return {
    get: (key) =>
      send(() => {
        usage.denoReadUnits += units(entryOf(key).value, 4_096);
        return entryOf(key);
      }),
    atomic: () => atomic([], []),
  };
}
