/** Vercel's part of an instance, for the real `@vercel/functions`: requests, their `waitUntil`, and the suspension. */

import { AsyncLocalStorage } from "node:async_hooks";
import { vi } from "vitest";
import type { Cluster } from "./cluster/mod.ts";

const CONTEXT = Symbol.for("@vercel/request-context");
/** Vercel's default for `maxDuration`. */
const DURATION_MS = 300_000;

/** An instance; while it exists, this process counts as a function on Vercel. */
export class VercelInstance implements Disposable {
  readonly #requests = new AsyncLocalStorage<object>();
  readonly #kept: Promise<unknown>[] = [];

  constructor() {
    // `attachDatabasePool` only looks whether they are set.
    vi.stubEnv("VERCEL_URL", "instance.invalid");
    vi.stubEnv("VERCEL_REGION", "dev1");
    Reflect.set(globalThis, CONTEXT, { get: () => this.#requests.getStore() });
  }

  /** Runs a handler as one request. */
  serve<T>(handler: () => T, durationMs: number = DURATION_MS): T {
    const deadline = new Date(Date.now() + durationMs).toISOString();
    const waitUntil = (work: Promise<unknown>): void => void this.#kept.push(work);
    return this.#requests.run({ waitUntil, deadline }, handler);
  }

  /** Resolves at the moment when Vercel would suspend the instance. */
  async suspended(): Promise<void> {
    while (this.#kept.length > 0) await Promise.all(this.#kept.splice(0));
  }

  [Symbol.dispose](): void {
    Reflect.deleteProperty(globalThis, CONTEXT);
    vi.stubEnv("VERCEL_URL", undefined);
    vi.stubEnv("VERCEL_REGION", undefined);
  }
}

/** How many sessions the ordinary role has on each server. */
export function sessionsOn({ nodes, user }: Pick<Cluster, "nodes" | "user">): Promise<number[]> {
  const text = `select pid from pg_stat_activity where usename = '${user}'`;
  return Promise.all(nodes.map(async (node) => (await node.query(text)).length));
}
