/** A replica stops replicating and resumes, while every client makes one call. The stores' real code, on virtual time. */

import { expect, test } from "vitest";
import { checkHealth } from "../../../../src/check-health.ts";
import type { Alert, Holdfast } from "../../../../mod.ts";
import { Deployment } from "./deployment.ts";
import { World } from "./world.ts";

test.each(["object", "object+kv", "kv", "redis", "deno-kv"] as const)(
  "new clients leave a stopped replica, show and send its alert, and return, with the store %s",
  async (store) => {
    const isProcess = store === "redis" || store === "deno-kv";
    using world = new World(1, isProcess ? "processes" : "workers");
    const sent = new Map<string | undefined, string>();
    const deliver = ({ id, rule, phase }: Alert): void => void sent.set(id, `${rule} ${phase}`);
    const options = { alerts: { deliver } };
    const deployment = new Deployment(world, { store, replicas: 1, hyperdrive: false, options });
    const { primary, replica } = deployment;
    let pausedAt: number | undefined;
    const now = (): number => Math.floor(world.agenda.now);
    primary.report = () => ({ role: "primary", position: now(), reportedAt: now() });
    replica.report = () => ({
      role: "replica",
      receiving: true,
      receivedPosition: now(),
      replayedPosition: pausedAt ?? now(),
      replicatedAt: pausedAt ?? now(),
      reportedAt: now(),
    });
    replica.vitals = () => ({ lagMs: now() - (pausedAt ?? now()) });

    /** What the last of so many new clients gets. They come five seconds apart. */
    async function lastOf<T>(
      clients: number,
      use: (db: Holdfast, keep: (work: Promise<unknown>) => void) => Promise<T>,
    ) {
      let result: T | undefined;
      for (let i = 0; i < clients; i++) {
        world.invoke(0, async ({ waitUntil }) => {
          const db = deployment.client();
          result = await use(db, waitUntil);
          if (isProcess) await db.close();
        });
        await world.runUntil(world.agenda.now + 5_000);
      }
      return result;
    }
    const read = (clients: number) =>
      lastOf(clients, async (db) => (await db.query("select 1")).servedBy);
    const status = (clients: number) =>
      lastOf(clients, async (db, keep) => {
        await checkHealth(db, "statistics", keep);
        const { alerts, endpoints } = db.stats();
        return [alerts.firing, endpoints[1]?.replicationStopped];
      });

    expect(await read(8)).toBe("db2");
    pausedAt = now();
    expect(await status(8)).toEqual([["replicationStopped"], true]);
    expect(await read(1)).toBe("db1");
    primary.die();
    let inRestart: string | undefined;
    await lastOf(1, async (db) => inRestart = (await db.query("select 1")).servedBy);
    primary.revive();
    await world.runUntil(world.agenda.now + 400_000);
    expect(inRestart, "a read that began in a restart of the primary").toBe("db1");
    expect(await read(1)).toBe("db1");
    expect(await status(1)).toEqual([["replicationStopped"], true]);
    pausedAt = undefined;
    expect(await read(24)).toBe("db2");
    expect(await status(1)).toEqual([[], undefined]);
    expect([...sent.values()]).toEqual([
      "replicationStopped firing",
      "noPrimary firing",
      "noPrimary resolved",
      "replicationStopped resolved",
    ]);
  },
);
