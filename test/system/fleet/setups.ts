/** The combinations of runtime and store, and the distances at which they run. */

import type { StoreName } from "./clients/invocation.ts";

export interface Setup {
  readonly name: string;
  /** `pg` is the bare driver, in Node. `edge` is `holdfast/neon` in Vercel's edge runtime. */
  readonly program: "pg" | "workerd" | "node" | "deno" | "bun" | "edge";
  readonly store: StoreName;
}

export const SETUPS: readonly Setup[] = [
  { name: "pg", program: "pg", store: "none" },
  { name: "workerd", program: "workerd", store: "none" },
  { name: "workerd-kv", program: "workerd", store: "workers-kv" },
  { name: "workerd-object", program: "workerd", store: "durable-object" },
  { name: "node", program: "node", store: "none" },
  { name: "node-redis", program: "node", store: "redis" },
  { name: "deno", program: "deno", store: "none" },
  { name: "deno-kv", program: "deno", store: "deno-kv" },
  { name: "bun", program: "bun", store: "none" },
  { name: "bun-redis", program: "bun", store: "redis" },
  { name: "edge-neon", program: "edge", store: "upstash" },
];

export const isHoldfast = (setup: Setup): boolean => setup.program !== "pg";

export const needsRedis = ({ store }: Setup): boolean => store === "redis" || store === "upstash";

export type Distance = "near" | "far";

/** What is added to each round trip from a client to a database server or to the store. */
export const ROUND_TRIP_MS: Readonly<Record<Distance, number>> = { near: 0, far: 150 };
