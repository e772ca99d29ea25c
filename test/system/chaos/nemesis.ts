/**
 * One fault after the other, each mended before the next.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { instant } from "../../../bench/instant.ts";
import { until } from "../../support/cluster/mod.ts";
import { one, whole } from "../simulation/faults.ts";
import { FAULTS } from "./faults/mod.ts";
import { mend, type Mended } from "./operator.ts";
import type { Stage } from "./stage.ts";

/** A fault that was played. */
export interface Played extends Mended {
  readonly fault: string;
  /** The primary at its beginning. */
  readonly primary: string;
  readonly beganAt: number;
  /** It is over; servers may be dead yet. */
  readonly endedAt: number;
  /** All is as it was before. */
  readonly soundAt: number;
  /** Timelines that began meanwhile. */
  readonly failovers: number;
}

/** Nothing happens for so long between two faults. */
const PEACE_MS: readonly [number, number] = [500, 2_000];

/** Plays faults until the time is over, the last one to its end. */
export async function strikeFor(ms: number, stage: Stage): Promise<readonly Played[]> {
  const played: Played[] = [];
  const over = performance.now() + ms;
  await sleep(whole(stage.random, ...PEACE_MS));
  while (performance.now() < over) {
    played.push(await strike(stage));
    await sleep(whole(stage.random, ...PEACE_MS));
  }
  return played;
}

async function strike(stage: Stage): Promise<Played> {
  const { ring, random, say } = stage;
  // On a machine that is busy with other things it may need longer than a look has patience.
  const before = await until(() => ring.primary(), {
    what: "a primary to strike",
    timeoutMs: 60_000,
  });
  const primary = before.post.node.name;
  const fault = one(random, FAULTS);
  const beganAt = instant();
  say(`${fault.name} (${primary}, timeline ${before.timeline})`);
  await fault.play(stage, before.post);
  const endedAt = instant();
  const { returned, byHand: mended } = await mend(stage);
  const byHand = [...mended, ...await revive(stage)];
  const soundAt = instant();
  const after = await ring.primary();
  const failovers = (after?.timeline ?? before.timeline) - before.timeline;
  const notes = [...returned, ...byHand.map((each) => `BY HAND: ${each}`)];
  say(
    `  ended after ${Math.round(endedAt - beganAt)} ms, sound after ` +
      `${Math.round(soundAt - beganAt)} ms, primary ${after?.post.node.name}` +
      notes.map((note) => `; ${note}`).join(""),
  );
  return { fault: fault.name, primary, beganAt, endedAt, soundAt, failovers, returned, byHand };
}

/** A client that nobody killed does not die. */
async function revive({ clients }: Stage): Promise<readonly string[]> {
  const dead = clients.filter(({ alive }) => !alive);
  for (const client of dead) await client.start();
  return dead.map(({ name }) => `${name} had crashed`);
}
