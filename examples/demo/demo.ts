/**
 * Runs the demo: starts a cluster, injects faults under load, and verifies the data at the end.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
  startProxy,
  type TcpProxy,
} from "../../test/support/cluster/mod.ts";
import type { DemoOptions } from "./args.ts";
import {
  type Chronicle,
  chronicle,
  emptyChronicle,
  readShares,
  SHARES_EVERY_MS,
} from "./chronicle.ts";
import { play, type ServerState } from "./faults.ts";
import { SCHEMA, underLoad } from "./load.ts";
import { type Meter, rowsOf, totalsOf } from "./meter.ts";
import { type Pace, paceFor, paceInWords } from "./pace.ts";
import type { Picture } from "./table.ts";
import { freshTally, reckon, type Verdict } from "./tally.ts";
import { plan } from "./timeline.ts";
import { createTeller, type DemoEvent, line } from "./words.ts";

/** The receiver of the demo's snapshots and events. */
export interface Audience {
  /** The interval between calls of `show`. 0 disables them. */
  readonly everyMs: number;
  readonly show: (picture: Picture) => void;
  readonly hear: (event: DemoEvent) => void;
}

/** The result of a demo run. */
export interface DemoResult extends Verdict, Chronicle {
  readonly seconds: number;
  /** The client options that differ from the defaults. */
  readonly settings: Pace;
  readonly events: readonly DemoEvent[];
}

/** Runs the demo. Rejects if the signal aborts or a step of the timeline fails. */
export async function runDemo(
  options: DemoOptions,
  audience: Audience,
  signal: AbortSignal,
): Promise<DemoResult> {
  // A commit waits for one replica, so the most advanced replica has every acknowledged write.
  await using cluster = await startCluster({
    replicas: 2,
    synchronous: true,
    grants: failoverGrants(),
  });
  signal.throwIfAborted();
  const [, slowed] = cluster.replicas;
  if (slowed === undefined) throw new Error("The demo needs two replicas");
  await using proxy = await startProxy(slowed.port);
  const pace = paceFor(options.seconds);
  const db = createHoldfast({
    endpoints: cluster.nodes.map((node) => ({
      id: node.name,
      role: node === cluster.primary ? "primary" : "replica",
      connector: postgres(node === slowed ? proxy.via(node.url()) : node.url()),
    })),
    readPreference: "secondaryPreferred",
    ...pace,
    // Commits wait for one replica on the new primary too.
    recovery: { ...pace.recovery, synchronous: 1 },
  });
  try {
    for (const statement of SCHEMA) await db.query(statement);
    await cluster.waitCaughtUp();
    return await perform(options, audience, signal, { cluster, proxy, db });
  } finally {
    // `close()` would wait for a frozen server, so the servers are stopped first.
    await cluster.stop();
    await db.close();
  }
}

/** The resources of a running demo. */
interface Scene {
  readonly cluster: Cluster;
  readonly proxy: TcpProxy;
  readonly db: Holdfast;
}

async function perform(
  options: DemoOptions,
  audience: Audience,
  signal: AbortSignal,
  { cluster, proxy, db }: Scene,
): Promise<DemoResult> {
  const tally = freshTally();
  const events: DemoEvent[] = [];
  const servers = new Map<string, ServerState>(cluster.nodes.map((node) => [node.name, "up"]));
  const meter: Meter = new Map();
  const steps = plan(options.seconds);
  const settings = paceFor(options.seconds);
  const hint = paceInWords(settings);
  const totalMs = options.seconds * 1_000;
  const began = performance.now();
  const now = (): number => performance.now() - began;
  let done = 0;
  let kept = emptyChronicle;

  const record = (by: DemoEvent["by"], what: string): void => {
    const event: DemoEvent = { atMs: Math.round(now()), by, what };
    events.push(event);
    audience.hear(event);
  };
  const look = (): Picture => ({
    endpoints: rowsOf(db.stats(), servers, meter, now()),
    totals: totalsOf(tally, meter, now()),
    progress: { nowMs: now(), totalMs, done, steps },
    hint,
    events: events.map(line),
  });
  let shownMs = 0;
  const show = (): void => {
    shownMs = now();
    audience.show(look());
  };

  const tell = createTeller();
  const stop = db.on("*", (event) => {
    kept = chronicle(kept, event, Math.round(now()));
    const what = tell(event);
    if (what !== undefined) record("holdfast", what);
  });
  const ticker = audience.everyMs > 0 ? setInterval(show, audience.everyMs) : undefined;
  const reading = setInterval(() => {
    kept = readShares(kept, db.stats().endpoints);
  }, SHARES_EVERY_MS);
  const { readers, writers } = options;
  // Record the counters' initial values, from which the rates are computed.
  look();
  let primary: ClusterNode;
  try {
    const stage = {
      cluster,
      proxy,
      db,
      tally,
      servers,
      wasEjected: (id: string): boolean => kept.ejections.some(({ endpoint }) => endpoint === id),
      now,
      signal,
      say: (what: string): void => record("demo", what),
      onStep: (count: number): void => void (done = count),
    };
    primary = await underLoad({ db, tally, readers, writers, now }, async () => {
      const promoted = await play(steps, stage);
      await sleep(Math.max(0, totalMs - now()), undefined, { signal });
      return promoted;
    });
  } finally {
    clearInterval(ticker);
    clearInterval(reading);
    stop();
  }
  // Show a final snapshot, unless one was shown a moment ago.
  if (audience.everyMs > 0 && now() - shownMs > audience.everyMs / 2) show();
  const verdict = reckon(tally, await count(primary));
  return { seconds: options.seconds, settings, ...verdict, ...kept, events };
}

/** Reads the transfer ids and the totals directly from the primary, bypassing holdfast. */
export async function count(primary: ClusterNode): Promise<Parameters<typeof reckon>[1]> {
  const ids = await primary.query<{ id: string }>("select id from transfer");
  const [sums] = await primary.query<{ balance: string; transferred: string }>(
    `select (select sum(balance) from account)::text as balance,
            (select coalesce(sum(amount), 0) from transfer)::text as transferred`,
  );
  return {
    ids: ids.map((row) => row.id),
    balance: Number(sums?.balance),
    transferred: Number(sums?.transferred),
  };
}
