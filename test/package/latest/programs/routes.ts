/** What each ORM must do over `holdfast/pg`, directly and behind PgBouncer in transaction mode. */

import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import type { HoldfastConfig } from "holdfast/pg";
import pg from "pg";
import { setting } from "./database.ts";

/** A row of the view `backend`: the server process that reads it. The read waits for advisory lock 1. */
export interface Backend {
  id: number;
  replica: number;
}

export interface Orm {
  readBackend(): PromiseLike<readonly Backend[]>;
  /** Inserts a note in a transaction. */
  write(text: string): PromiseLike<unknown>;
  find(text: string): PromiseLike<readonly unknown[]>;
  close(): PromiseLike<unknown>;
}

/** The URLs of the primary and the replica. */
export const ROUTES: Readonly<Record<string, string[]>> = {
  direct: [setting("PRIMARY_URL"), setting("REPLICA_URL")],
  "behind PgBouncer": setting("POOLED_URLS").split(" "),
};

export async function tryRoutes(
  open: (url: string, holdfast: HoldfastConfig) => Orm | Promise<Orm>,
): Promise<void> {
  const replica = new pg.Client(setting("REPLICA_URL"));
  await replica.connect();
  for (const [route, [url = "", ...replicas]] of Object.entries(ROUTES)) {
    console.log(route);
    const orm = await open(url, { replicas, readPreference: "secondaryPreferred" });
    const read = async () => (await orm.readBackend())[0];
    for (let round = 0; round < 4; round++) {
      // Prisma 8 sends an empty query on a client that was idle for a second.
      if (round === 3) await setTimeout(1_100);
      const backends = await Promise.all(Array.from({ length: 5 }, read));
      assert.deepEqual(backends.map((one) => one?.replica), [1, 1, 1, 1, 1]);
    }

    await replica.query("select pg_advisory_lock(1)");
    const [survivor, killed] = await Promise.all([read(), killWaiting(replica)]);
    assert.ok(survivor !== undefined && survivor.id !== killed);

    const text = crypto.randomUUID();
    await orm.write(text);
    assert.equal((await orm.find(text)).length, 1);
    await orm.close();
  }
  await replica.end();
}

/** Terminates the process that waits for the lock, releases the lock, and returns the process id. */
async function killWaiting(server: pg.Client): Promise<number> {
  for (const deadline = Date.now() + 30_000; Date.now() < deadline;) {
    const { rows: [killed] } = await server.query<{ pid: number }>(
      "select pid, pg_terminate_backend(pid, 30000) from pg_locks where locktype = 'advisory' and not granted",
    );
    if (killed === undefined) continue;
    await server.query("select pg_advisory_unlock(1)");
    return killed.pid;
  }
  throw new Error("The read did not reach the replica");
}
