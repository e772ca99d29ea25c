/**
 * The Worker's side of the store that keeps the shared state in one Durable Object, the coordinator.
 *
 * @module
 */

import { readSnapshot } from "../../../src/sharing/rules/codec.ts";
import type { Report, Snapshot } from "../../../src/model/shared-state.ts";
import type { ClaimAnswer, StoreTerms, StrongStore } from "../../../src/ports/store.ts";
import { throwIfAborted, unlessAborted } from "../cell/abortable.ts";
import { readClaimAnswer } from "./claim-answer.ts";
import { storeErrorOf } from "./failure.ts";
import type { CoordinatorNamespace, CoordinatorStub, LocationHint } from "./namespace.ts";
import { invalidReplyError, readReply } from "./reply.ts";
import { pause } from "../../shared/web/wait.ts";
import { Inspector, kindOf, objectWith } from "../../../src/ports/inspector.ts";

/** Storage for a copy of the shared state, which a new isolate uses if the coordinator is slow or unreachable. */
export interface SnapshotCopy {
  /** Returns the copy with its durations adjusted for its age, or `undefined` if no copy exists. */
  read(): Promise<Snapshot | undefined>;
  write(snapshot: Snapshot): Promise<void>;
}

/** The options of `durableObject()`. */
export interface DurableObjectOptions {
  /**
   * The Durable Object's name, 1 to 100 characters. Use a different name for each database.
   * @default {"holdfast"}
   */
  readonly name?: string;
  /**
   * The region for the object: choose the database's. It applies only when the object is first created.
   * @default {near the first call}
   */
  readonly locationHint?: LocationHint;
  /**
   * Pass `workersKv(env.KV)` to keep a copy of the shared state in KV. A new isolate queries both KV and the object,
   * and uses the copy if the object takes over 50 ms.
   */
  readonly bootstrap?: { readonly copy: SnapshotCopy };
}

/** A store in a Durable Object. */
export interface DurableObjectStore extends StrongStore {
  readonly name: "durable-object";
  /** The storage for the copy of the shared state, from the `bootstrap` option. */
  readonly copy: SnapshotCopy | undefined;
  /** Returns the current shared state, including the reason for each endpoint that is out of rotation. */
  snapshot(terms?: StoreTerms): Promise<Snapshot>;
  /** Sets the object's alarm again if it was lost. Meant for a cron trigger, and cheap when no work is pending. */
  wake(terms?: StoreTerms): Promise<void>;
}

const NAME = "durable-object";
const MAX_NAME_LENGTH = 100;
/** The timeout of an operator command. A failover includes a promotion, which may take half a minute. */
const COMMAND_TIMEOUT_MS = 60_000;
/** The copy may be stale, so an isolate that starts from it syncs with the object again within this time. */
const COPY_TTL_MS = 1_000;

/** How long the object has before the copy, which may be a minute old, is used: half of `sharing.coldWaitMs`. */
const HEAD_START_MS = 50;

/**
 * Creates a store backed by a Durable Object. The store holds only plain data, so it may be created at module scope.
 * Throws an `OptionError` for invalid options. Failed calls reject with a `StoreError`, and `command` may also reject
 * with a `FailoverError` or `UsageError`.
 *
 * Pass it as the client's `store`. The binding's class has to extend {@link coordinator}, which has an example.
 *
 * Each call sends one request to the object. Cloudflare's automatic retries are disabled where possible: an isolate
 * reports endpoint health periodically, and its next report is more useful than a retry of an old report.
 */
export function durableObject(
  namespace: CoordinatorNamespace,
  options: DurableObjectOptions = {},
): DurableObjectStore {
  const { name = "holdfast", locationHint, bootstrap } = options;
  checkOptions(namespace, options);
  const copy = bootstrap?.copy;
  let isCold = copy !== undefined;

  function call(
    invoke: (stub: CoordinatorStub) => Promise<unknown>,
    signal: AbortSignal | undefined,
    timeoutMs?: number,
  ): Promise<unknown> {
    const rpc = async (): Promise<unknown> => {
      throwIfAborted(NAME, signal);
      try {
        // A new stub for each call: requests cannot share a stub, and some errors break it permanently.
        const stub = namespace.getByName(name, {
          ...(locationHint === undefined ? {} : { locationHint }),
          retry: { maxRetries: 0 },
        });
        return readReply(await invoke(stub as CoordinatorStub)); // an RPC stub has every method
      } catch (error) {
        throw storeErrorOf(error);
      }
    };
    return unlessAborted(rpc(), NAME, signal, timeoutMs);
  }

  async function fetchSnapshot(
    invoke: (stub: CoordinatorStub) => Promise<unknown>,
    signal: AbortSignal | undefined,
    timeoutMs?: number,
  ): Promise<Snapshot> {
    const snapshot = readSnapshot(await call(invoke, signal, timeoutMs));
    if (snapshot === undefined) throw invalidReplyError();
    return snapshot;
  }

  return {
    name: NAME,
    consistency: "strong",
    copy,
    sync(report, terms) {
      const send = (sent: Report): Promise<Snapshot> =>
        fetchSnapshot((stub) => stub.sync(sent), terms?.signal);
      if (!isCold || copy === undefined) return send(report);
      // Only the first sync reads the copy, which is never newer than a response from the object.
      isCold = false;
      // A trial would be lost with the object's response, so it is left to the coordinator.
      const endpoints = report.endpoints.map((one) => ({ ...one, checks: false }));
      return raceWithCopy(send({ ...report, endpoints }), copy);
    },
    async claim(request, terms): Promise<ClaimAnswer> {
      return readClaimAnswer(await call((stub) => stub.claim(request), terms?.signal));
    },
    command: (command, terms) => {
      return fetchSnapshot((stub) => stub.command(command), terms?.signal, COMMAND_TIMEOUT_MS);
    },
    snapshot: (terms) => fetchSnapshot((stub) => stub.snapshot(), terms?.signal),
    async wake(terms): Promise<void> {
      await call((stub) => stub.wake(), terms?.signal);
    },
  };
}

/** Returns the object's response, or the copy if that response is late. A missing or unreadable copy is ignored. */
function raceWithCopy(rpc: Promise<Snapshot>, copy: SnapshotCopy): Promise<Snapshot> {
  return new Promise((resolve, reject) => {
    const copied = Promise.all([copy.read(), pause(HEAD_START_MS)]).then(([found]) => {
      if (found === undefined) return;
      resolve({ ...found, nextSyncMs: Math.min(found.nextSyncMs, COPY_TTL_MS) });
    }, () => {});
    // If there is a copy, the promise is resolved by then, and the error has no effect.
    rpc.then(resolve, (error: Error) => void copied.then(() => reject(error)));
  });
}

function checkOptions(namespace: unknown, options: object): void {
  const inspector = new Inspector(kindOf);
  const binding = "a Durable Object's binding, such as env.HOLDFAST. See wrangler.toml";
  inspector.check("namespace", namespace, objectWith("getByName", binding));
  inspector.group("", options, {
    name: { maxLength: MAX_NAME_LENGTH },
    locationHint: {},
    bootstrap: {},
  });
  inspector.finish();
}
