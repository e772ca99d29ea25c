/** Sends the same requests to the warm client and to new ones, and yields the differences. */

import { isDeepStrictEqual } from "node:util";
import type { Cluster } from "./cluster.ts";
import { DRY_WRITE, READ } from "./connector.ts";
import {
  freshStatus,
  type Outcome,
  primaryRead,
  statement,
  statusOf,
  transaction,
  visit,
} from "./requests.ts";
import { ask, askBoth, describeBoth, type Difference, type Scene } from "./scene.ts";
import type { Server } from "./server.ts";

const MAX_EXTRA_WAIT_MS = 1_000;

/** `chosen` is the server that an operator's command has just made the primary. */
export async function* comparePrimaryCalls(
  scene: Scene,
  chosen: Server | undefined,
): AsyncGenerator<Difference> {
  const [[warm, fresh], transactions, reads, storeless] = await Promise.all([
    askBoth(scene, "write", statement(DRY_WRITE)),
    askBoth(scene, "transaction", transaction(DRY_WRITE)),
    askBoth(scene, "read of the primary", primaryRead(READ)),
    ask(scene, "storeless", "write", statement(DRY_WRITE)),
  ]);
  yield* compareOutcomes(scene.cluster, "write", warm, fresh);
  yield* compareOutcomes(scene.cluster, "transaction", ...transactions);
  yield* compareOutcomes(scene.cluster, "read of the primary", ...reads);
  for (const [who, { result }] of Object.entries({ new: fresh, storeless })) {
    const server = scene.cluster.find(result);
    if (server !== undefined && scene.cluster.isReplaced(server)) {
      yield {
        kind: `lost write: a ${who} client uses the old primary`,
        detail: `warm ${warm.result}, ${who} ${result}`,
      };
    }
  }
  if (chosen !== undefined && fresh.result !== chosen.id) {
    yield {
      kind: "command: succeeds, and a new client does not follow it",
      detail: `warm ${warm.result}, new ${fresh.result}`,
    };
  }
}

/** A warm client may balance its reads among unequal replicas. So many reads look for the new client's choice. */
const MAX_WARM_READS = 20;

export async function* compareReads(
  scene: Scene,
  name: string,
  cookie?: string,
): AsyncGenerator<Difference> {
  const { cluster, clients } = scene;
  const read = cookie === undefined ? statement(READ) : visit(READ, cookie);
  const [first, fresh] = await askBoth(scene, name, read);
  if (isReplicaReadWithoutRecord(scene, fresh)) return;
  const areReplicas = [first, fresh].every(({ result }) =>
    cluster.find(result)?.isPrimary === false
  );
  let warm = first;
  for (
    let reads = 1;
    areReplicas && reads < MAX_WARM_READS && !isSame(cluster, warm, fresh);
    reads++
  ) {
    warm = await clients.request("warm", read);
  }
  // With a cookie it stays with a replica that is known to have the bookmark.
  if (areReplicas && cookie !== undefined && classify(cluster, fresh) === "a current replica") {
    return;
  }
  yield* compareOutcomes(cluster, name, warm, fresh);
}

/** The default of `sharing.coldWaitMs`. */
const COLD_WAIT_MS = 100;
/** A login, a bookmark's check and the read. */
const MAX_READ_MS = 30;

/**
 * A replica's read does not wait for a distant store. It goes to a server that is listed as a replica, which may be
 * outdated, or the primary by now. No other primary is allowed.
 */
function isReplicaReadWithoutRecord({ world, cluster }: Scene, read: Outcome): boolean {
  const { storeRoundTripMs = 0 } = world;
  const server = cluster.servers.slice(1).find(({ id }) => id === read.result);
  const isAllowed = server?.isPrimary === false || server === cluster.lastWritten;
  return isAllowed && storeRoundTripMs >= COLD_WAIT_MS &&
    read.elapsedMs <= storeRoundTripMs + MAX_READ_MS;
}

export async function* compareStatus(scene: Scene): AsyncGenerator<Difference> {
  const { recordDelayMs } = scene.clients;
  if (recordDelayMs > 0) {
    // An alert may have begun or ended since KV's copy was written. Only a difference that outlasts the copy counts.
    if ((await statusDifferences(scene).next()).done === true) return;
    await scene.world.delay(recordDelayMs);
  }
  yield* statusDifferences(scene);
}

async function* statusDifferences(scene: Scene): AsyncGenerator<Difference> {
  await untilSteady(scene);
  const [warm, fresh] = await Promise.all([
    ask(scene, "warm", "status", freshStatus),
    ask(scene, "new", "status", freshStatus),
  ]);
  // The new client's own checks may be the first to find something. The warm one learns it with its next sync.
  if (!isDeepStrictEqual(warm, fresh)) await scene.world.delay(STEADY_MS);
  const warmAfterwards = statusOf(scene.clients.warm.stats());
  for (const field of Object.keys({ ...warm, ...fresh })) {
    if (fresh[field] === warm[field] || fresh[field] === warmAfterwards[field]) continue;
    const detail = `${field}: warm ${warm[field] ?? "none"}, new ${fresh[field] ?? "none"}`;
    const kind = detail.replaceAll(
      /db\d/g,
      (id) => scene.cluster.find(id)?.isUp ? "a running server" : "an unreachable server",
    );
    yield { kind: `status: ${kind}`, detail };
  }
}

/** The warm client's status is compared once it has stayed the same for so long: an alert can end at any time. */
const STEADY_MS = 12_000;
const MAX_STEADY_WAITS = 5;

async function untilSteady({ world, clients: { warm } }: Scene): Promise<void> {
  for (let waits = 0; waits < MAX_STEADY_WAITS; waits++) {
    const before = statusOf(warm.stats());
    await world.delay(STEADY_MS);
    if (isDeepStrictEqual(before, statusOf(warm.stats()))) return;
  }
}

function* compareOutcomes(
  cluster: Cluster,
  name: string,
  warm: Outcome,
  fresh: Outcome,
): Generator<Difference> {
  const detail = describeBoth(warm, fresh);
  if (!isSame(cluster, warm, fresh)) {
    yield {
      kind: `${name}: warm ${classify(cluster, warm)}, new ${classify(cluster, fresh)}`,
      detail,
    };
    return;
  }
  // Without a primary, the warm client's call joins a wait that its traffic began earlier, and so fails sooner.
  const isServed = cluster.find(fresh.result) !== undefined;
  if (isServed && fresh.elapsedMs > warm.elapsedMs + MAX_EXTRA_WAIT_MS) {
    yield { kind: `${name}: new waits longer for ${classify(cluster, fresh)}`, detail };
  }
}

/** Replicas with the same data, or that have both stopped on one branch, count as one server, and all errors as one result. */
function isSame(cluster: Cluster, warm: Outcome, fresh: Outcome): boolean {
  const [one, other] = [cluster.find(warm.result), cluster.find(fresh.result)];
  if (one === other) return true;
  if (one?.isPrimary !== false || other?.isPrimary !== false) return false;
  const areStopped = one.sender === undefined && other.sender === undefined;
  return areStopped ? one.data.branch === other.data.branch : one.data === other.data;
}

function classify(cluster: Cluster, { result }: Outcome): string {
  const server = cluster.find(result);
  const { lastWritten } = cluster;
  if (server === undefined) return result;
  if (server.isPrimary) return server === lastWritten ? "the primary" : "another primary";
  if (server.data.system !== lastWritten.data.system) return "another cluster's replica";
  return server.data === lastWritten.data ? "a current replica" : "a stale replica";
}
