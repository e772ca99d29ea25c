/** An invocation in Bun, with Bun's own Redis client. */

import { type BunRedisClient, redisStore, viaBun } from "../../../../adapters/stores/redis/mod.ts";
import { runProcess } from "./run-process.ts";

declare const Bun: { readonly RedisClient: new (url: string) => BunRedisClient };

await runProcess(({ redisUrl }) =>
  redisStore({ client: viaBun(new Bun.RedisClient(redisUrl)), key: "shop" })
);
