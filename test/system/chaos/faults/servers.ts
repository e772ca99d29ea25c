/**
 * Faults of a server: it dies, hangs, is started anew or has a slow disk.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { one, whole } from "../../simulation/faults.ts";
import type { Post } from "../ring.ts";
import type { Stage } from "../stage.ts";
import type { Fault } from "./fault.ts";

/** Every process of the primary, at once. */
export const killPrimary: Fault = {
  name: "SIGKILL primary",
  play: async ({ random }, { node }) => {
    await node.kill();
    await sleep(whole(random, 300, 3_000));
  },
};

/** What it had begun goes on afterwards. */
export const freezePrimary: Fault = {
  name: "SIGSTOP primary",
  play: ({ random }, primary) => freeze(primary, whole(random, 300, 6_000)),
};

/** By the book; it comes back as what it was. */
export const restartPrimary: Fault = {
  name: "restart primary",
  play: async ({ random }, { node }) => {
    await node.stop("fast");
    await sleep(whole(random, 0, 500));
    await node.start();
  },
};

/** Bursts in which nothing moves. */
export const slowPrimary: Fault = {
  name: "slow disk of primary",
  play: async ({ random }, primary) => {
    const over = performance.now() + whole(random, 1_500, 4_000);
    while (performance.now() < over) {
      await freeze(primary, whole(random, 50, 300));
      await sleep(whole(random, 20, 200));
    }
  },
};

export const killReplica: Fault = {
  name: "SIGKILL replica",
  play: async (stage, primary) => {
    await replica(stage, primary).node.kill();
    await sleep(whole(stage.random, 300, 2_000));
  },
};

export const freezeReplica: Fault = {
  name: "SIGSTOP replica",
  play: (stage, primary) => freeze(replica(stage, primary), whole(stage.random, 300, 4_000)),
};

/** Nobody may be promoted until the replica is back: it may have what the other one has not. */
export const killTwo: Fault = {
  name: "SIGKILL replica, then primary",
  play: async (stage, primary) => {
    const { node } = replica(stage, primary);
    await node.kill();
    await sleep(whole(stage.random, 100, 1_000));
    await primary.node.kill();
    await sleep(whole(stage.random, 500, 2_000));
    await node.start();
  },
};

async function freeze({ node }: Post, ms: number): Promise<void> {
  node.freeze();
  await sleep(ms);
  node.thaw();
}

function replica({ ring, random }: Stage, primary: Post): Post {
  return one(random, ring.posts.filter((post) => post !== primary));
}
