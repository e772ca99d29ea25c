/**
 * Adapters that run `EVAL` and `HMGET` on four Redis clients. Three have an `eval` method, each with a different signature. A
 * client may be a `Proxy`, so its library cannot be detected, and the user chooses the adapter.
 *
 * @module
 */

import { renderStorage } from "../../shared/runtimes/next-render.ts";
import { pause } from "../../shared/web/wait.ts";

/** Runs a Lua script: `EVAL script keys.length …keys …args`. Resolves with the script's result, a string. */
export type EvalScript = (
  script: string,
  keys: readonly string[],
  args: readonly string[],
) => Promise<unknown>;

/** An `EvalScript` that can also read a hash without a script. Upstash bills each command inside a script. */
export interface RedisCommands extends EvalScript {
  /** Resolves with the client's reply to `HMGET`, or returns `undefined` if the client has no such method. */
  readonly hmget?: (key: string, fields: readonly string[]) => unknown;
}

function withHmget(run: EvalScript, hmget: NonNullable<RedisCommands["hmget"]>): RedisCommands {
  return Object.assign(run, { hmget });
}

/** A user's own wrapper of a client may have `eval` alone. */
function callIfPresent(client: object, name: string, ...args: unknown[]): unknown {
  const method: unknown = Reflect.get(client, name);
  return typeof method === "function" ? Reflect.apply(method, client, args) : undefined;
}

/** The method that the store needs from `new Redis()` of `@upstash/redis`. */
export interface UpstashClient {
  eval(script: string, keys: string[], args: string[]): Promise<unknown>;
}

/** The method that the store needs from `new Redis()` of `ioredis`. */
export interface IoredisClient {
  eval(script: string, keyCount: number, ...keysAndArgs: string[]): Promise<unknown>;
}

/** The method that the store needs from `createClient()` of `redis` (node-redis). */
export interface NodeRedisClient {
  eval(script: string, options: { keys: string[]; arguments: string[] }): Promise<unknown>;
}

/** The method that the store needs from `Bun.redis`, or from `new RedisClient()` of `bun`. */
export interface BunRedisClient {
  send(command: string, args: string[]): Promise<unknown>;
}

/** Adapts an `@upstash/redis` client. It uses HTTP, which suits Workers, Vercel's Edge runtime and Deno Deploy. */
export function viaUpstash(client: UpstashClient): EvalScript {
  return withHmget(
    (script, keys, args) => inOwnRequest(() => client.eval(script, [...keys], [...args])),
    (key, fields) => inOwnRequest(async () => await callIfPresent(client, "hmget", key, ...fields)),
  );
}

/**
 * Upstash's client sends all commands of one turn in one request, in the context of the first. Next.js would then not see
 * a page's own command, and keep the page static, or would hold back the store's.
 */
function inOwnRequest(send: () => Promise<unknown>): Promise<unknown> {
  return renderStorage() === undefined ? send() : pause(0).then(send);
}

/** Adapts an `ioredis` client or cluster client. */
export function viaIoredis(client: IoredisClient): EvalScript {
  return withHmget(
    (script, keys, args) => client.eval(script, keys.length, ...keys, ...args),
    (key, fields) => callIfPresent(client, "hmget", key, ...fields),
  );
}

/** Adapts a `redis` (node-redis) client or cluster client. Connect it first: `await client.connect()`. */
export function viaNodeRedis(client: NodeRedisClient): EvalScript {
  return withHmget(
    (script, keys, args) => client.eval(script, { keys: [...keys], arguments: [...args] }),
    (key, fields) => callIfPresent(client, "hmGet", key, fields),
  );
}

/** Adapts Bun's built-in Redis client. */
export function viaBun(client: BunRedisClient): EvalScript {
  return withHmget(
    (script, keys, args) => client.send("EVAL", [script, `${keys.length}`, ...keys, ...args]),
    (key, fields) => client.send("HMGET", [key, ...fields]),
  );
}
