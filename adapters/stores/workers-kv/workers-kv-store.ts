/**
 * A store that keeps the shared endpoint health state in Workers KV. The state is only advisory: KV has no
 * compare-and-set, so isolates may overwrite each other's changes.
 *
 * @module
 */

import { pause } from "../../shared/web/wait.ts";
import { encodeCluster, readReport } from "../../../src/sharing/rules/codec.ts";
import { stateFor } from "../../../src/sharing/rules/identity/translate-event.ts";
import { snapshotOf } from "../../../src/sharing/rules/snapshot.ts";
import type { Cluster, SharedEndpoint } from "../../../src/sharing/rules/state.ts";
import { StoreError } from "../../../src/errors.ts";
import type { Report, Snapshot } from "../../../src/model/shared-state.ts";
import { CLUSTER_DEFAULTS, type ClusterRules } from "../../../src/model/cluster-rules.ts";
import type { Store, StoreTerms } from "../../../src/ports/store.ts";
import {
  lastReportTime,
  readStoredState,
  type StoredState,
  timeAfter,
} from "../cell/stored-state.ts";
import { throwIfAborted, unlessAborted } from "../cell/abortable.ts";
import { mergeReport, withTrials } from "./merge-report.ts";
import { readCopy, writeCopy } from "./copy.ts";
import type { KvNamespace } from "./namespace.ts";
import { isWorthRecording } from "../../../src/sharing/rules/recording.ts";
import { Inspector, kindOf, objectWith } from "../../../src/ports/inspector.ts";
import { epochMs, randomRatio } from "../../shared/runtimes/prerender.ts";

/** The options of `workersKv()`. */
export interface WorkersKvOptions {
  /** The prefix of the store's keys, 1 to 100 characters. Use one prefix per database. @default {"holdfast"} */
  readonly key?: string;
  /** How long a Cloudflare data centre may cache a read, in seconds, from 30 to 3,600. @default {30} */
  readonly cacheTtl?: number;
}

/** A store in Workers KV. It has no `claim`, no `command` and no `lease`: KV cannot compare and set. */
export interface WorkersKvStore extends Store {
  readonly name: "workers-kv";
  readonly consistency: "advisory";
  /**
   * Reads and writes a copy of the Durable Object's shared state, from which new isolates can start. Used if this store
   * is passed as the `bootstrap` option of `durableObject()`.
   */
  readonly copy: {
    read(): Promise<Snapshot | undefined>;
    write(snapshot: Snapshot): Promise<void>;
  };
}

const NAME = "workers-kv";
const RATE_LIMIT = "KV's limit is reached";
const MAX_KEY_LENGTH = 100;
/** The smallest `cacheTtl` that Cloudflare accepts. */
const MIN_CACHE_S = 30;
const MAX_CACHE_S = 3_600;
/** KV allows one write per second to a key. */
const WRITE_EVERY_MS = 1_000;
/** The shortest sync interval. Faster syncs gain little, because a write takes up to a minute to become visible. */
const MIN_SYNC_MS = 5_000;

/** This isolate's latest change to the state, whether already written or still pending. */
interface LocalChange {
  readonly cluster: Cluster;
  readonly at: number;
}

/**
 * Creates a store in Workers KV. The store holds only plain data, so it may be created at module scope. Throws an
 * `OptionError` for invalid options. A failed `sync` rejects with a `StoreError`.
 *
 * The last write wins, and other isolates see it after up to a minute. That is enough to keep a new isolate away from a
 * dead endpoint, but not to elect one isolate for half-open trials. An isolate with no change to report writes nothing.
 */
export function workersKv(
  namespace: KvNamespace,
  options: WorkersKvOptions = {},
): WorkersKvStore {
  checkOptions(namespace, options);
  const { key = "holdfast", cacheTtl = MIN_CACHE_S } = options;
  let local: LocalChange | undefined;
  let isUnwritten = false;
  let writtenAt = -Infinity;

  async function read(part: string): Promise<string | undefined> {
    try {
      return await namespace.get(`${key}:${part}`, { type: "text", cacheTtl }) ?? undefined;
    } catch (error) {
      throw storeErrorOf(error, "read");
    }
  }

  async function write(part: string, value: string): Promise<void> {
    try {
      await namespace.put(`${key}:${part}`, value);
    } catch (error) {
      throw storeErrorOf(error, "written");
    }
  }

  async function sync(input: Report, terms: StoreTerms | undefined): Promise<Snapshot> {
    throwIfAborted(NAME, terms?.signal);
    const report = readReport(input);
    if (report === undefined) throw new StoreError("The workers-kv store was given no report.");
    const rules = withSlowerSyncs(terms?.rules ?? CLUSTER_DEFAULTS, cacheTtl);
    const random = terms?.random ?? randomRatio();
    // The claim of an alert follows the write of its change, and no later sync may come.
    const isClaim = report.alert !== undefined;
    if (isClaim && epochMs() - writtenAt < WRITE_EVERY_MS) {
      await pause(WRITE_EVERY_MS, terms?.signal);
    }
    const text = await read("state");
    const stored = readStoredState({ text, mark: "", now: epochMs() }, NAME);
    const { cluster, now } = newer(stored, local);
    const context = { now, step: { random, rules } };
    const after = mergeReport(cluster, report, context);
    const own = stateFor(after, { type: "report", report });
    if (isWorthRecording(cluster, after, now, rules)) {
      local = { cluster: after, at: now };
      // A first report only names the servers. Its write would block that of their first answer, a moment later.
      isUnwritten ||= isClaim || own.endpoints.some(hasFinding);
    }
    const snapshot = withTrials(snapshotOf(own, now, rules), report, context);
    if (!isUnwritten) return snapshot;
    // A change within a second of the last write waits for a later sync, and `nextSyncMs` asks for that. `Math.abs`
    // keeps a clock that was set back from blocking writes.
    const later = {
      nextSyncMs: MIN_SYNC_MS,
      ...(endsFailures(stored.cluster, after) && { repeatInMs: WRITE_EVERY_MS }),
    };
    if (Math.abs(now - writtenAt) < WRITE_EVERY_MS) return { ...snapshot, ...later };
    isUnwritten = false;
    writtenAt = now;
    // What was read is of use even if the write fails, and each report repeats the isolate's observations.
    terms?.onRead?.(snapshot);
    return await write("state", encodeCluster(after)).then(
      () => snapshot,
      ({ message }: StoreError) => {
        // The alert is not sent, so no later write may say that it was.
        if (isClaim) local = undefined;
        const isContended = message.includes(RATE_LIMIT);
        // The local state has the change, so for a minute no report would cause another write.
        isUnwritten ||= isContended && !isClaim;
        return {
          ...snapshot,
          refusal: message,
          ...(isContended && { isContended, ...later }),
        };
      },
    );
  }

  return {
    name: NAME,
    consistency: "advisory",
    sync: (report, terms) => unlessAborted(sync(report, terms), NAME, terms?.signal),
    copy: {
      async read(): Promise<Snapshot | undefined> {
        const text = await read("copy");
        return text === undefined ? undefined : readCopy(text, epochMs());
      },
      write: (snapshot) => write("copy", writeCopy(snapshot, epochMs())),
    },
  };
}

function hasFinding(
  { answeredAt, role, lag, suspicion, failures, accusers, circuit }: SharedEndpoint,
): boolean {
  return (answeredAt ?? role ?? lag ?? suspicion ?? failures ?? accusers[0]) !== undefined ||
    circuit.phase !== "closed";
}

/** Whether an answer has ended a stored run of failures. Until that is written, no new isolate waits for the next restart. */
function endsFailures(stored: Cluster, after: Cluster): boolean {
  return stored.endpoints.some(({ id, failures }) =>
    failures !== undefined && after.endpoints.some((one) => one.id === id && !one.failures)
  );
}

/** How long the local state may override a stale KV read. After a minute, a write is either visible or overwritten. */
const LOCAL_TTL_MS = 60_000;

function newer(stored: StoredState, local: LocalChange | undefined): StoredState {
  if (local === undefined || stored.now - local.at > LOCAL_TTL_MS) return stored;
  return local.cluster.version > stored.cluster.version ||
      (local.cluster.version === stored.cluster.version &&
        local.at >= lastReportTime(stored.cluster))
    ? { cluster: local.cluster, now: timeAfter(local.at, stored.now) }
    : stored;
}

/** Lengthens the sync intervals, since reads within `cacheTtl` mostly return the same cached value. */
function withSlowerSyncs(rules: ClusterRules, cacheTtl: number): ClusterRules {
  const busySyncMs = Math.max(rules.busySyncMs, MIN_SYNC_MS);
  return { ...rules, busySyncMs, quietSyncMs: Math.max(rules.quietSyncMs, cacheTtl * 1_000) };
}

function storeErrorOf(thrown: unknown, done: string): StoreError {
  const overloaded = /\b429\b|too many requests|limit/i.test(String(thrown));
  // KV's message is "KV put() limit exceeded for the day."
  const limit = /for the day/i.test(String(thrown))
    ? "KV's daily quota is used up until 00:00 UTC"
    : RATE_LIMIT;
  return new StoreError(
    `The workers-kv store could not be ${done}${overloaded ? `: ${limit}` : ""}. ` +
      "Meanwhile each isolate relies on its own health checks.",
    { overloaded },
  );
}

function checkOptions(namespace: unknown, options: WorkersKvOptions): void {
  const inspector = new Inspector(kindOf);
  const binding = "a KV namespace's binding, such as env.HOLDFAST_KV. See wrangler.toml";
  inspector.check("namespace", namespace, objectWith("get", binding));
  const allowed = `a number of seconds from ${MIN_CACHE_S} to ${MAX_CACHE_S}`;
  inspector.group("", options, {
    key: { maxLength: MAX_KEY_LENGTH },
    cacheTtl: { range: [MIN_CACHE_S, MAX_CACHE_S], allowed },
  });
  inspector.finish();
}
