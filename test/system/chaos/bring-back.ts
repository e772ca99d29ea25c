/**
 * How a dead server, or a primary of the past, becomes a standby: with what it has if that will do, else
 * with a fresh copy. Sometimes it is an old primary for a while first.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { one } from "../simulation/faults.ts";
import { look, streams } from "./look.ts";
import type { Post } from "./ring.ts";
import type { Stage } from "./stage.ts";

/** So long an old primary goes on as one. */
const ZOMBIE_MS = 1_000;
/** So long a standby has to find its way. */
const FINDING_MS = 2_500;
/** It is to go on streaming. */
const STEADY_LOOKS = 4;
const LOOK_EVERY_MS = 150;

/** Does it, and says how. */
export async function bringBack(stage: Stage, post: Post, primary: Post): Promise<string> {
  const { ring, random } = stage;
  const { node } = post;
  let how = "";
  if (!node.running && one(random, [true, false])) await node.start();
  if ((await look(post)).role === "primary") {
    how = "as an old primary for a second, then ";
    await sleep(ZOMBIE_MS);
  }
  await node.stop("immediate");
  await ring.startAsStandby(post, primary);
  if (await settles(post, primary)) return `${how}as a standby`;
  await node.stop("immediate");
  await ring.startAfresh(post, primary);
  return `${how}with a fresh copy, as it had diverged`;
}

async function settles(post: Post, primary: Post): Promise<boolean> {
  const over = performance.now() + FINDING_MS;
  let steady = 0;
  while (performance.now() < over) {
    const [own, leader] = await Promise.all([look(post), look(primary)]);
    steady = streams(own, leader) ? steady + 1 : 0;
    if (steady === STEADY_LOOKS) return true;
    await sleep(LOOK_EVERY_MS);
  }
  return false;
}
