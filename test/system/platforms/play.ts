/**
 * Plays one event under the load of new clients, so that no event's result depends on the one before.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { instant } from "../../../bench/instant.ts";
import { COUNT, SCHEMA } from "./clients/application.ts";
import { Client } from "./clients/client.ts";
import { type EventName, EVENTS } from "./events.ts";
import type { Note, Run } from "./history.ts";
import { ROLE } from "./servers/addresses.ts";
import type { Platform } from "./servers/platform.ts";
import { type Contestant, nameOf, targetOf } from "./ways.ts";

/** The load goes on after the cluster is healthy again, to see what the clients make of the member that came back. */
const AFTERMATH_MS = 3_000;

export interface Round {
  readonly event: EventName;
  /** The event begins this long after Patroni has renewed the leader lock. By default it begins at once. */
  readonly secondsAfterRenewal?: number;
}

export function titleOf({ event, secondsAfterRenewal }: Round): string {
  return secondsAfterRenewal === undefined ? event : `${event}-after-${secondsAfterRenewal}s`;
}

export async function play(
  platform: Platform,
  round: Round,
  contestants: readonly Contestant[],
  onStep: (text: string) => void = () => {},
): Promise<Run> {
  const { event, secondsAfterRenewal } = round;
  const primary = await platform.healthy();
  await primary.query([`set role ${ROLE}`, ...SCHEMA].join("; "));
  await platform.waitFor(
    "the table on every member",
    () => Promise.all(platform.members.map((member) => member.query("select from writes limit 0"))),
  );
  const clients = contestants.map((contestant) =>
    new Client({
      contestant,
      target: targetOf(contestant, platform.ports),
      prefix: `${titleOf(round)} ${contestant.way} ${nameOf(contestant)}`,
    })
  );
  try {
    await Promise.all(clients.map((client) => client.working()));
    if (secondsAfterRenewal !== undefined) {
      await platform.lockRenewal();
      await sleep(secondsAfterRenewal * 1_000);
    }
    const steps: Note[] = [];
    const say = (text: string): void => {
      steps.push({ at: instant(), text });
      onStep(text);
    };
    const beganAt = instant();
    let failedOverAt: number | undefined;
    await EVENTS[event].play({
      platform,
      primary,
      replicas: platform.members.filter((member) => member !== primary),
      say,
      failedOver: () => failedOverAt = instant(),
    });
    await platform.healthy();
    say("the cluster is healthy");
    await sleep(AFTERMATH_MS);
    const endedAt = instant();
    const histories = await Promise.all(clients.map((client) => client.finish()));
    const counted = await (await platform.primary()).query<{ key: string; times: number }>(COUNT);
    const rows = new Map(counted.map(({ key, times }) => [key, times]));
    return { event, beganAt, endedAt, failedOverAt, steps, histories, rows };
  } finally {
    for (const client of clients) client.kill();
  }
}
