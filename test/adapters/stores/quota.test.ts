import { expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { denoKvStore } from "../../../adapters/stores/deno-kv/mod.ts";
import { durableObject, replyTo } from "../../../adapters/stores/durable-object/mod.ts";
import { redisStore } from "../../../adapters/stores/redis/mod.ts";
import { createHoldfast, type HoldfastEvent, type StrongStore } from "../../../mod.ts";
import { reporter, storeErrorOf, up } from "../contract/store-stage.ts";

type Open = (fail: () => Promise<never>) => StrongStore;

const redis: Open = (client) => redisStore({ client, key: "shop" });
const denoKv: Open = (kv) => denoKvStore({ kv });
const beforeObject: Open = (sync) => durableObject({ getByName: () => ({ sync }) });
const inObject: Open = (fail) =>
  durableObject({ getByName: () => ({ sync: () => replyTo(fail) }) });

test.each([
  ["ERR max requests limit exceeded. Limit: 500000, Usage: 500000.", redis],
  ["ERR max daily request limit exceeded", redis],
  ["ERR DB capacity quota exceeded", redis],
  ["KV reads quota is exhausted.", denoKv],
  ["Exceeded allowed volume of requests in Durable Objects free tier.", beforeObject],
  ["Exceeded allowed rows written in Durable Objects free tier.", inObject],
])("the error and the event name a used-up quota: %s", async (text, open) => {
  const store = open(() => Promise.reject(new Error(text)));
  const { message, overloaded } = await storeErrorOf(reporter(store).tell(up("p")));
  expect(message).toContain("store's quota is used up");
  expect(overloaded).toBe(true);

  const events: HoldfastEvent[] = [];
  const endpoints = [{ id: "p", connector: scripted() }];
  await using db = createHoldfast({ endpoints, store, observer: (event) => events.push(event) });
  await db.query("select 1");
  await expect.poll(() => events.find(({ type }) => type === "store")).toMatchObject({
    phase: "lost",
    because: message,
  });
});
