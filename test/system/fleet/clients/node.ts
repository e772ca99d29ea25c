/** An invocation in Node, with ioredis. */

import { Redis } from "ioredis";
import { redisStore, viaIoredis } from "../../../../adapters/stores/redis/mod.ts";
import { runProcess } from "./run-process.ts";

await runProcess(({ redisUrl }) =>
  redisStore({ client: viaIoredis(new Redis(redisUrl).on("error", () => {})), key: "shop" })
);
