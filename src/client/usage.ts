/**
 * Unused clients: hot reload leaves a client behind at every save, and their connections and health
 * checks would fill the database. A client that is not used lets its connections go, and one that
 * can no longer be called is closed.
 *
 * @module
 */

import { closeClient } from "./endpoints.ts";
import { changesPrimary, hasListeners, worksWithoutCalls } from "./idle-duties.ts";
import type { ClientState, Usage } from "./client-state.ts";

/**
 * After this time without a call no connection is kept ready: postgres.js closes its own after 30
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
  return {
    watchedAt: now,
    instance: instances?.enter(keyOf(client), now),
    unusedSince: () => unusedSince(client),
    isReplaced: () => isReplaced(client),
    isWatched: () => followsStore(client) || hasListeners(client) || probesForAll(client),
    followsStore: () => followsStore(client),
  };
}

/** Whether it may have to fail over, or its statistics are being read. */
function followsStore(client: ClientState): boolean {
  const sinceMs = client.runtime.clock.now() - (client.usage?.watchedAt ?? -Infinity);
  return sinceMs < WATCHED_MS || changesPrimary(client);
}

function probesForAll({ runtime, sharedState }: ClientState): boolean {
  return runtime.coordinates === true || sharedState?.prober === "mine";
}

/** Records that the application has read the present statistics. */
export function noteWatched({ usage, runtime }: ClientState): void {
  if (usage !== undefined) usage.watchedAt = runtime.clock.now();
}

/**
 * Since when no connection has to be kept ready for a next call; `undefined`: a call may come any
 * time.
 */
function unusedSince(client: ClientState): number | undefined {
  const { usage, running, runtime: { clock } } = client;
  // An open connection keeps a Durable Object in memory, which is billed.
  if (client.runtime.coordinates === true && !changesPrimary(client)) return clock.now();
  if (usage === undefined || running > 0 || worksWithoutCalls(client)) return undefined;
  const usedAt = lastUse(client, usage);
  let since = usedAt + UNUSED_MS;
  if (isReplaced(client)) since = usedAt + REPLACED_MS;
  else if (hasListeners(client)) return undefined;
  return since <= clock.now() ? since : undefined;
}

/** Whether another client with the same endpoints has started since this one was last used. */
function isReplaced(client: ClientState): boolean {
  const newerSince = client.usage?.instance?.newerSince();
  return newerSince !== undefined && newerSince > lastUse(client, client.usage);
}

function lastUse({ endpoints }: ClientState, usage: Usage | undefined): number {
  let usedAt = usage?.watchedAt ?? -Infinity;
  for (const { wantedAt } of endpoints.values()) usedAt = Math.max(usedAt, wantedAt);
  return usedAt;
}

/**
 * Equal for clients with the same task and the same endpoints, such as those of a module that was
 * evaluated again.
 */
function keyOf(client: ClientState): string {
  const endpoints = [...client.endpoints.values()];
  const places = endpoints.map((
    { id, connector: { name, followAt = "" } },
  ) => [id, name, followAt]);
  return JSON.stringify([worksWithoutCalls(client), hasListeners(client), ...places]);
}

/** The time until the next check, if work is still under way. */
const AGAIN_MS = 10_000;

/**
 * Closes the client some time after `held` was garbage-collected, unless the client has work
 * without being called.
 */
export function closeWhenUnreachable(client: ClientState, held: object): void {
  client.runtime.instances?.whenUnreachable(held, () => closeIfIdle(client));
}

function closeIfIdle(client: ClientState): void {
  if (client.closed || worksWithoutCalls(client) || hasListeners(client)) return;
  const isBusy = client.running > 0 || client.runningFailover !== undefined ||
    [...client.endpoints.values()].some(({ pool }) => pool.permits.inUse > 0);
  if (isBusy) client.runtime.clock.background(AGAIN_MS, () => closeIfIdle(client));
  else void close(client);
}

/** Closes the client for good. */
export function close(client: ClientState): Promise<void> {
  client.usage?.instance?.leave();
  return closeClient(client);
}
