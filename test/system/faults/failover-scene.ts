/**
 * A cluster whose commits wait for one of two replicas, a holdfast that replaces its primary, and a writer that
 * remembers what was acknowledged.
 */

import { setTimeout as sleep } from "node:timers/promises";
import {
  createHoldfast,
  type Holdfast,
  type HoldfastEvent,
  type HoldfastOptions,
} from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, failoverGrants, startCluster, until } from "../../support/cluster/mod.ts";

/** Between two writes. */
const EVERY_MS = 10;
/** What a caller waits for an answer. */
const DEADLINE_MS = 5_000;
/** Against a hang. */
const PATIENCE_MS = 30_000;

/** Everything a test of a failover plays with. */
export interface FailoverScene extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly db: Holdfast;
  readonly events: readonly HoldfastEvent[];
  /** Writes so many rows, one after the other. */
  writeSome(count: number): Promise<void>;
  /** Writes all the time while something is done. */
  writing(work: () => Promise<void>): Promise<void>;
  /** Resolves when a write that began after now was acknowledged. */
  nextWrite(): Promise<void>;
  /** Acknowledged rows that the present primary does not have. */
  lost(): Promise<number[]>;
  /** Who is believed to be the primary. */
  primary(): string;
  /** Resolves when a node is believed to be the primary. */
  becomes(name: string): Promise<void>;
  /** What a node demands of its commits. */
  quorumOf(name: string): Promise<string>;
  /** Makes a node a standby of another one. */
  restartAsReplica(name: string, of: string): Promise<void>;
  /** Resolves when a node is believed to be a healthy replica, and streams. */
  follows(name: string, of: string): Promise<void>;
  /** The writer's longest pause, and its failures. */
  figures(): string;
  /** What the writer was refused. */
  readonly refused: readonly unknown[];
}

/** Another holdfast over the same cluster. */
export function openOn(
  cluster: Cluster,
  options: Partial<HoldfastOptions> = {},
  events: HoldfastEvent[] = [],
): Holdfast {
  return createHoldfast({
    endpoints: cluster.nodes.map((node) => ({
      id: node.name,
      // A failback goes to the declared primary.
      role: node === cluster.primary ? "primary" : "replica",
      connector: postgres(node.url()),
    })),
    recovery: { failover: "automatic", synchronous: 1 },
    observer: (event) => events.push(event),
    ...options,
  });
}

export async function failoverScene(
  options: Partial<HoldfastOptions> = {},
): Promise<FailoverScene> {
  const cluster = await startCluster({ synchronous: true, grants: failoverGrants() });
  const events: HoldfastEvent[] = [];
  const db = openOn(cluster, options, events);
  const acknowledged: number[] = [];
  const refused: unknown[] = [];
  const gaps: number[] = [];
  let next = 0;
  let lastAt = performance.now();
  // A process that has not heard the primary's timeline yet leaves its death to a person.
  await db.discover();
  if (options.recovery?.failover !== "manual") await cluster.waitProtected();
  await db.execute("create table t (id int primary key)");
  const write = async (): Promise<void> => {
    const id = next++;
    try {
      await db.execute("insert into t values ($1)", [id], { timeoutMs: DEADLINE_MS });
      acknowledged.push(id);
      gaps.push(performance.now() - lastAt);
      lastAt = performance.now();
    } catch (error) {
      refused.push(error);
    }
  };
  const nodeOf = (name: string) => cluster.nodes.find((node) => node.name === name);
  const primary = (): string => db.stats().primary ?? "nobody";
  return {
    cluster,
    db,
    events,
    refused,
    primary,
    async writeSome(count) {
      for (let n = 0; n < count; n++) await write();
    },
    async writing(work) {
      let goesOn = true;
      lastAt = performance.now();
      const underway = new Set<Promise<void>>();
      const writer = (async () => {
        while (goesOn) {
          const writing = write().finally(() => underway.delete(writing));
          underway.add(writing);
          // One that hangs must not keep the others from being tried.
          await sleep(EVERY_MS);
        }
      })();
      try {
        await work();
      } finally {
        goesOn = false;
        await writer;
        await Promise.all(underway);
      }
    },
    async nextWrite() {
      const from = next;
      await until(() => acknowledged.some((id) => id >= from), {
        what: "an acknowledged write",
        timeoutMs: PATIENCE_MS,
        detail: () => JSON.stringify({ stats: db.stats(), events: events.slice(-20) }),
      });
    },
    async lost() {
      const rows = await nodeOf(primary())?.query<{ id: number }>("select id from t") ?? [];
      const there = new Set(rows.map(({ id }) => id));
      return acknowledged.filter((id) => !there.has(id));
    },
    async becomes(name) {
      await until(() => primary() === name, {
        what: `${name} to become the primary`,
        timeoutMs: PATIENCE_MS,
        detail: () => JSON.stringify(events.slice(-20)),
      });
    },
    async quorumOf(name) {
      const [row] = await nodeOf(name)?.query<{ synchronous_standby_names: string }>(
        "show synchronous_standby_names",
      ) ?? [];
      return row?.synchronous_standby_names ?? "";
    },
    async restartAsReplica(name, of) {
      const [node, primary] = [nodeOf(name), nodeOf(of)];
      if (node === undefined || primary === undefined) throw new Error("There is no such node");
      // Its shutdown checkpoint is a record that nobody else has: pg_rewind, or a fresh copy.
      await cluster.rejoin(node, primary);
    },
    async follows(name, of) {
      const [node, leader] = [nodeOf(name), nodeOf(of)];
      if (node === undefined || leader === undefined) throw new Error("There is no such node");
      await node.waitStreamingFrom(leader);
      await until(
        () => db.stats().endpoints.some(({ id, role }) => id === name && role === "replica"),
        {
          what: `${name} to be believed a replica`,
          detail: () => JSON.stringify(events.slice(-20)),
        },
      );
    },
    figures: () =>
      `longest pause ${Math.round(Math.max(...gaps))} ms, ${refused.length} refused of ${next}`,
    async [Symbol.asyncDispose]() {
      await db.close();
      await cluster.stop();
    },
  };
}

/** What was done in failovers, in order. */
export function stepsOf(events: readonly HoldfastEvent[]): string[] {
  return events.flatMap((event) => event.type === "failover" && event.step ? [event.step] : []);
}
