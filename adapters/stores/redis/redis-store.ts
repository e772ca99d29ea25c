/**
 * A store that keeps the shared state in Redis.
 *
 * @module
 */

import type { LeaseAnswer, LeasingStore } from "../../../src/ports/store.ts";
import type { Cell, CellValue, Swap } from "../cell/cell.ts";
import { cellStore } from "../cell/cell-store.ts";
import { newerFormatError } from "../cell/stored-state.ts";
import { readHolder, readLease } from "../cell/lease-request.ts";
import type { EvalScript } from "./clients.ts";
import { invalidReplyError, storeErrorOf } from "./failure.ts";
import { readHash } from "./read-hash.ts";
import { SCRIPT } from "./script.ts";
import { Inspector, kindOf } from "../../../src/ports/inspector.ts";

/** The options of `redisStore()`. */
export interface RedisStoreOptions {
  /** Runs the store's script: `viaUpstash(redis)`, `viaIoredis(redis)`, `viaNodeRedis(redis)`, `viaBun(redis)`. */
  readonly client: EvalScript;
  /**
   * The prefix of the store's Redis keys, 1 to 100 characters. Use one prefix per database, such as the application's
   * name plus the database's. There is no default, because applications under one prefix share its limits and
   * its `command()`. On Redis Cluster all of the store's keys are in one hash slot.
   */
  readonly key: string;
}

/** Keys expire a week after their last write (our choice). */
const KEY_TTL_MS = 604_800_000;
const MAX_KEY_LENGTH = 100;

/**
 * Creates a store in Redis. Its keys expire after seven days without an update. Throws an `OptionError` for invalid
 * options. Failed calls reject with a `StoreError`.
 *
 * ```ts
 * const store = redisStore({ client: viaIoredis(redis), key: "shop" });
 * ```
 */
export function redisStore(options: RedisStoreOptions): LeasingStore {
  const { client, key } = options;
  checkOptions(options);
  // A hash tag puts all keys in one cluster slot. If `key` already contains a hash tag, that tag is used.
  const prefix = /\{[^}]+\}/.test(key) ? key : `{${key}}`;

  async function run(name: string, ...args: string[]): Promise<ScriptReply> {
    let raw: unknown;
    try {
      raw = await client(SCRIPT, [`${prefix}:${name}`], args);
    } catch (error) {
      throw storeErrorOf(error);
    }
    const parts = typeof raw === "string" ? /^([012]) (\d+) (\d+)(?: ([^]*))?$/.exec(raw) : null;
    if (parts === null) throw invalidReplyError();
    const [, done, first, second, text = ""] = parts;
    if (done === "2") throw newerFormatError("redis", "a lease");
    return { done: done === "1", first: Number(first), second: Number(second), text };
  }

  /** How far the clock of Redis is ahead of this process's; `undefined`: no script has returned its time yet. */
  let aheadMs: number | undefined;

  function cellValueOf({ first, second, text }: ScriptReply): CellValue {
    aheadMs = second - Date.now();
    return { text: text === "" ? undefined : text, mark: `${first}`, now: second };
  }

  const cell: Cell = {
    name: "redis",
    swapsInOneTrip: true,
    async read(): Promise<CellValue> {
      const hash = await readHash(client, `${prefix}:state`);
      if (hash === undefined) return cellValueOf(await run("state", "get"));
      return { ...hash, now: Date.now() + (aheadMs ?? 0) };
    },
    async swap({ mark, now }, text): Promise<Swap> {
      // The script checks this process's clock once, so that no state is written by a wrong one.
      const unchecked = aheadMs === undefined ? [`${now}`] : [];
      const reply = await run("state", "swap", mark, text, `${KEY_TTL_MS}`, ...unchecked);
      const reading = cellValueOf(reply);
      return { swapped: reply.done, reading: reply.done ? { ...reading, text } : reading };
    },
  };

  return {
    ...cellStore(cell),
    async lease(request): Promise<LeaseAnswer> {
      const { name, holder, ttlMs } = readLease(request);
      const reply = await run(`lease:${name}`, "lease", holder, `${ttlMs}`, `${KEY_TTL_MS}`);
      return reply.done
        ? { held: true, token: reply.first, forMs: reply.second }
        : { held: false, retryAfterMs: reply.second };
    },
    async unlease(request): Promise<void> {
      const { name, holder } = readHolder(request);
      await run(`lease:${name}`, "unlease", holder);
    },
  };
}

/** The script's parsed reply. `script.ts` lists the meaning of the two numbers for each operation. */
interface ScriptReply {
  readonly done: boolean;
  readonly first: number;
  readonly second: number;
  readonly text: string;
}

function checkOptions(options: RedisStoreOptions): void {
  const inspector = new Inspector(kindOf);
  const clients =
    "viaUpstash(…), viaIoredis(…), viaNodeRedis(…), viaBun(…), or a function of your own";
  const keys =
    `a string of 1 to ${MAX_KEY_LENGTH} characters. Use one for each database whose endpoints are shared`;
  inspector.group("", options, {
    client: { type: "function", allowed: clients, isRequired: true },
    key: { maxLength: MAX_KEY_LENGTH, allowed: keys, isRequired: true },
  });
  inspector.finish();
}
