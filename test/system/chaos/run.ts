/**
 * One chaos run: servers, clients, faults, and the checker's word in the end.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { seeded } from "../../support/virtual.ts";
import type { ChaosOptions } from "./args.ts";
import { check } from "./checker.ts";
import type { Violation } from "./checks/violation.ts";
import { failoverGrants } from "../../support/cluster/mod.ts";
import { Client } from "./client.ts";
import { type History, readHistory } from "./history.ts";
import { type Played, strikeFor } from "./nemesis.ts";
import { startRing } from "./ring.ts";
import { readFinal, SCHEMA } from "./schema.ts";

/** What came of a run. */
export interface Ran {
  readonly history: History;
  readonly played: readonly Played[];
  readonly violations: readonly Violation[];
}

/** Runs for so long, and leaves nothing behind unless there is something to look into. */
export async function runChaos(options: ChaosOptions, say: (line: string) => void): Promise<Ran> {
  const { minutes, seed, promoter } = options;
  await using ring = await startRing();
  if (promoter === "holdfast") await ring.cluster.grant(failoverGrants());
  await ring.cluster.primary.query(SCHEMA);
  await ring.cluster.waitCaughtUp();
  const folder = await mkdtemp(join(tmpdir(), "holdfast-chaos-"));
  await using stack = new AsyncDisposableStack();
  let isClean = false;
  stack.defer(async () => {
    if (isClean) await rm(folder, { recursive: true, force: true });
    else say(`What the clients wrote down is kept in ${folder}`);
  });
  const endpoints = ring.posts.map((post) => ({
    id: post.node.name,
    role: post.node === ring.cluster.primary ? "primary" as const : "replica" as const,
    url: ring.urlOf(post),
    followAt: ring.followAt(post),
  }));
  const clients = Array.from(
    { length: options.clients },
    (_, i) =>
      stack.use(
        new Client({ name: `c${i + 1}`, folder, seed: seed + 1_000 * i, endpoints, promoter }),
      ),
  );
  for (const client of clients) await client.start();
  const random = seeded(seed);
  const played = await strikeFor(minutes * 60_000, { ring, clients, random, promoter, say });
  await Promise.all(clients.map((client) => client.tell({ do: "rest" })));
  const history = readHistory(clients.flatMap(({ journals }) => journals));
  const violations = check(history.ops, await readFinal(ring));
  isClean = violations.length === 0;
  return { history, played, violations };
}
