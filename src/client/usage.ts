/**
 * Unused clients: hot reload leaves a client behind at every save, and their connections and health
 * checks would fill the database. A client that is not used lets its connections go, and one that
 * can no longer be called is closed.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { closeClient } from "./endpoints.ts";
import { planProbes } from "../health/probes/monitor.ts";
import { changesPrimary, hasListeners, worksWithoutCalls } from "./idle-duties.ts";
import { digest } from "../model/digest.ts";
import { isProber } from "../sharing/monitor-lease.ts";
import type { ClientState, Usage } from "./client-state.ts";
import { lastCalledAt } from "../health/probes/is-monitored.ts";
import { MAX_DELAY_MS } from "../call/rules/retry-delay.ts";

/**
 * After this time without a call not even `pool.min` is kept: postgres.js closes its own after 30
 * to 60 minutes.
 */
const UNUSED_MS = 1_800_000;
/**
 * The same for a client with a successor: the idle timeout of `pg`, after which that driver has to
 * connect again as well.
 */
const REPLACED_MS = 10_000;

/** How long statistics that were read are expected to be read again: longer than the default interval of Prometheus. */
const WATCHED_MS = 90_000;

/** Starts the record with the first call. */
export function beginUsage(client: ClientState): Usage {
  const { instances, clock } = client.runtime;
  const now = clock.now();
  const isRecent = (at: number, spanMs: number): boolean => clock.now() - at < spanMs;
  const isFollowed = (): boolean => isRecent(usage.watchedAt, WATCHED_MS) || changesPrimary(client);
  const usage: Usage = {
    startedAt: now,
    listens: 0,
    watchedAt: -Infinity,
    replacedAt: Infinity,
    instance: instances?.enter(keyOf(client), now),
    unusedSince: () => unusedSince(client, usage),
    isReplaced: () => isReplaced(client, usage),
    isWatched: () =>
      isFollowed() || hasListeners(client) || isProber(client) ||
      (usage.listens > 0 && client.endpoints.size > 1),
    mayBeRead: () => isRecent(usage.watchedAt, UNUSED_MS) || worksWithoutCalls(client),
    followsStore: () => isFollowed() || isRecent(now, WATCHED_MS),
  };
  return usage;
}

/** Records that the application asks about health. Checks that have paused go on at once. */
export function noteWatched(client: ClientState): void {
  const { usage, runtime } = client;
  if (!usage) return;
  const wasWatched = usage.isWatched();
  usage.watchedAt = runtime.clock.now();
  if (!wasWatched) planProbes(client);
}

/**
 * Since when no connection has to be kept ready for a next call; `undefined`: a call may come any
 * time.
 */
function unusedSince(client: ClientState, usage: Usage): number | undefined {
  const { running, runtime: { clock } } = client;
  // An open connection keeps a Durable Object in memory, which is billed.
  if (client.runtime.coordinates === true && !changesPrimary(client)) return clock.now();
  if (usage.listens > 0 || running > 0 || worksWithoutCalls(client)) return undefined;
  const usedAt = lastUse(client, usage);
  const hasSuccessor = isReplaced(client, usage);
  const since = usedAt + (hasSuccessor ? REPLACED_MS : UNUSED_MS);
  if (since > clock.now()) return undefined;
  if (hasSuccessor) {
    usage.replacedAt = since;
    return since;
  }
  return hasListeners(client) ? undefined : since;
}

/** Whether an equal client has started since this one was last used, unless that has misled before. */
function isReplaced(client: ClientState, usage: Usage): boolean {
  const usedAt = lastUse(client, usage);
  return usedAt < usage.replacedAt && usedAt < (usage.instance?.newerSince() ?? -Infinity);
}

function lastUse(client: ClientState, usage: Usage): number {
  return Math.max(usage.startedAt, usage.watchedAt, lastCalledAt(client));
}

/**
 * Equal for clients with the same task, databases, users and settings, such as those of a module that was evaluated
 * again. It holds no password.
 */
function keyOf(client: ClientState): string {
  // Only plain data: the application's own objects may hold secrets or cycles.
  const { pool, probe, circuit, buffer, readPreference, execution } = client.settings;
  const settings = [pool, probe, circuit, buffer, readPreference, execution.timeout];
  const places = [...client.endpoints.values()].map((
    { id, connector: { name, followAt, serverAddress } },
  ) => [
    id,
    name,
    followAt,
    serverAddress,
    digest(Object.entries(serverAddress?.startup?.() ?? {}).join()),
  ]);
  return JSON.stringify([worksWithoutCalls(client), hasListeners(client), settings, places]);
}

/** The time until the next check, if work is still under way. */
const AGAIN_MS = 10_000;

/**
 * Closes the client some time after `handle` was garbage-collected, unless the client has work
 * without being called.
 */
export function closeWhenUnreachable(client: ClientState, handle: object): void {
  const { instances } = client.runtime;
  if (!instances) return;
  // The registry must not keep a closed client: a listener or a connector of it may refer to `handle`, and then neither
  // would ever be collected.
  let open: ClientState | undefined = client;
  client.cancels.add(() => open = undefined);
  instances.whenUnreachable(handle, () => {
    if (open) closeIfIdle(open);
  });
}

function closeIfIdle(client: ClientState): void {
  if (client.closed || worksWithoutCalls(client) || hasListeners(client)) return;
  const isBusy = client.running > 0 || (client.usage?.listens ?? 0) > 0 ||
    client.runningFailover !== undefined ||
    [...client.endpoints.values()].some(({ pool }) => pool.permits.inUse > 0);
  if (isBusy) client.runtime.clock.background(AGAIN_MS, () => closeIfIdle(client));
  else void closeClient(client);
}

/** The `timeout` of `end()` in milliseconds, at most the longest delay of a timer. */
export function readEndTimeout(options: { readonly timeout?: unknown } = {}): number | undefined {
  const timeout = typeof options === "object" ? options?.timeout ?? undefined : NaN;
  if (timeout === undefined) return undefined;
  if (typeof timeout === "number" && timeout >= 0) return Math.min(timeout * 1000, MAX_DELAY_MS);
  throw new UsageError("end() takes nothing, or seconds: await db.end({ timeout: 5 })");
}
