/**
 * The Durable Object replaces a primary by itself, in workerd, while Workers write: what they see is a pause.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { type HoldfastEvent, tokenTableSql } from "../../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { type Answer, type FailoverShape, type Order, WAYS } from "./failover-orders.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Requests at once, of each way and in each isolate. */
const CALLERS = 2;
/** The object lives in isolate 0, and nobody else does: what happens there is its doing. */
const ISOLATES = [1, 2];
/** Against a hang, not an expectation of speed. */
const TIMEOUT_MS = 30_000;
const PAUSE_MS = 10;

describe.skipIf(missing)(`a coordinator that replaces a primary ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let place: Workerd;
  beforeEach(async () => {
    cluster = await startCluster({ replicas: 2, synchronous: true, grants: failoverGrants() });
    await cluster.primary.query(`
      create table written (id text not null);
      create table keyed (id text primary key);
      ${tokenTableSql("postgres")}`);
    await cluster.waitCaughtUp();
    const shape: FailoverShape = {
      servers: cluster.nodes.map((node) => ({
        id: node.name,
        url: node.url(),
        role: node === cluster.primary ? "primary" : "replica",
      })),
    };
    place = await startWorkerd({
      entry: new URL("failover-worker.ts", import.meta.url),
      isolates: ISOLATES.length + 1,
      objects: ["Coordinator"],
      bindings: { SHAPE: JSON.parse(JSON.stringify(shape)) },
    });
  });
  afterEach(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  async function ask<T>(path: string, isolate: number, order?: Order): Promise<Answer<T>> {
    const init = order === undefined ? {} : { method: "POST", body: JSON.stringify(order) };
    return await (await place.fetch(path, { isolate, ...init })).json() as Answer<T>;
  }

  async function eventsIn(isolate: number): Promise<readonly HoldfastEvent[]> {
    const answer = await ask<readonly HoldfastEvent[]>("/events", isolate);
    return "done" in answer ? answer.done : [];
  }

  /** Which failovers an isolate has carried out. */
  async function carriedOutIn(isolate: number): Promise<readonly (string | undefined)[]> {
    return (await eventsIn(isolate)).flatMap((event) =>
      event.type === "failover" && event.phase === "done" ? [event.to] : []
    );
  }

  interface Fault {
    readonly what: string;
    readonly strike: (primary: ClusterNode) => Promise<unknown>;
    /** workerd says things of its own about an object that was aborted while it was at work. */
    readonly aborts?: true;
  }
  const faults: readonly Fault[] = [
    { what: "is killed", strike: (primary) => primary.kill() },
    {
      what: "is killed while the coordinator loses its in-memory state",
      strike: (primary) => Promise.all([primary.kill(), ask("/forget", 0)]),
      aborts: true,
    },
    {
      what: "dies before the coordinator restarts",
      strike: async (primary) => {
        await primary.kill();
        await ask("/forget", 0);
      },
      aborts: true,
    },
    {
      // No line ends: the isolates have to find it silent, after a second, as these texts are new to them (a tenth where
      // they know how long they take); then the object has to.
      what: "hangs",
      strike: (primary) => Promise.resolve(primary.freeze()),
    },
  ];

  test.each(faults)(
    "the primary $what: a replica is promoted, and every write succeeds exactly once",
    { timeout: 120_000 },
    async ({ what, strike, aborts }) => {
      const acknowledged: Order[] = [];
      let struckAt = Infinity;
      let pauseMs: number | undefined;
      const errors: string[] = [];
      let over = false;
      const callers = ISOLATES.flatMap((isolate) =>
        WAYS.flatMap((way) =>
          Array.from({ length: CALLERS }, async (_, caller) => {
            for (let turn = 0; !over; turn++) {
              const id = `${isolate}-${way}-${caller}-${turn}`;
              const order: Order = { id, way, timeoutMs: TIMEOUT_MS };
              const askedAt = performance.now();
              const answer = await ask("/write", isolate, order);
              if ("error" in answer) errors.push(`${id}: ${answer.error}`);
              else {
                acknowledged.push(order);
                if (askedAt > struckAt) pauseMs ??= performance.now() - struckAt;
              }
              await sleep(PAUSE_MS);
            }
          })
        )
      );
      const grows = async (by: number): Promise<void> => {
        const before = acknowledged.length;
        await until(() => acknowledged.length >= before + by, {
          what: "writes go on",
          timeoutMs: TIMEOUT_MS,
          detail: () => errors.slice(0, 3).join("; "),
        });
      };
      try {
        await grows(100);
        await cluster.waitProtected();
        struckAt = performance.now();
        await strike(cluster.primary);
        await grows(100);
      } finally {
        over = true;
        await Promise.all(callers);
      }
      console.log(`the primary ${what}: ${Math.round(pauseMs ?? NaN)} ms to the next new write`);
      expect(errors).toEqual([]);
      await until(async () => (await carriedOutIn(0)).length > 0, {
        what: "the object to have carried it out",
      });
      const [heir, ...others] = await carriedOutIn(0);
      expect(others).toEqual([]);
      for (const isolate of ISOLATES) expect(await carriedOutIn(isolate)).toEqual([]);
      const primaries = [];
      for (const node of cluster.replicas) if (!await node.isStandby()) primaries.push(node);
      expect(primaries.map(({ name }) => name)).toEqual([heir]);
      const [primary] = primaries;
      const idsIn = async (table: string): Promise<string[]> => {
        const rows = await primary?.query<{ id: string }>(`select id from ${table}`) ?? [];
        return rows.map(({ id }) => id).toSorted();
      };
      const idsOf = (...ways: readonly Order["way"][]): string[] =>
        acknowledged.filter(({ way }) => ways.includes(way)).map(({ id }) => id).toSorted();
      expect(await idsIn("written")).toEqual(idsOf("token", "transaction"));
      expect(await idsIn("keyed")).toEqual(idsOf("idempotent", "transaction"));
      if (aborts === undefined) expect(place.takeLogs()).toEqual([]);
    },
  );
});
