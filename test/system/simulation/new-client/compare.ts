/** Sends the same requests to the warm client and to new ones, and yields the differences. */

import { isDeepStrictEqual } from "node:util";
import type { World } from "../invocations/world.ts";
import type { ClientKind, Clients, Handler, Trace } from "./clients.ts";
import type { Cluster } from "./cluster.ts";
import { DRY_WRITE, READ } from "./connector.ts";
import { freshStatus, type Outcome, statement, statusOf, visit } from "./requests.ts";
import type { Server } from "./server.ts";

const MAX_EXTRA_WAIT_MS = 1_000;

export interface Difference {
  /** The same for all instances of one fault: it names no server and no time. */
  readonly kind: string;
  readonly detail: string;
}

export interface Scene {
  readonly world: World;
  readonly cluster: Cluster;
  readonly clients: Clients;
  readonly trace: Trace;
}

/** `chosen` is the server that an operator's command has just made the primary. */
export async function* compareWrites(
  scene: Scene,
  chosen: Server | undefined,
): AsyncGenerator<Difference> {
  const write = (kind: ClientKind): Promise<Outcome> =>
    ask(scene, kind, "write", statement(DRY_WRITE));
  const [warm, fresh, storeless] = await Promise.all([
    write("warm"),
    write("new"),
    write("storeless"),
  ]);
  yield* compareOutcomes(scene.cluster, "write", warm, fresh);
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
  const [first, fresh] = await Promise.all([
    ask(scene, "warm", name, read),
    ask(scene, "new", name, read),
  ]);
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

export async function* compareStatus(scene: Scene): AsyncGenerator<Difference> {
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

async function ask<T>(
  { clients, trace }: Scene,
  kind: ClientKind,
  name: string,
  handler: Handler<T>,
): Promise<T> {
  trace(kind, `> ${name}`);
  const answer = await clients.request(kind, handler);
  trace(kind, `< ${name} ${JSON.stringify(answer)}`);
  return answer;
}

function* compareOutcomes(
  cluster: Cluster,
  name: string,
  warm: Outcome,
  fresh: Outcome,
): Generator<Difference> {
  const detail =
    `warm ${warm.result} in ${warm.elapsedMs} ms, new ${fresh.result} in ${fresh.elapsedMs} ms`;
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
