/**
 * What happens to the cluster. An event begins on a healthy one, and ends once all its programs run again. The sleeps
 * are the lengths of the outages, all well below a call's default deadline of 30 s.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { signalAll } from "../../support/cluster/processes.ts";
import type { Member } from "./servers/member.ts";
import type { Platform } from "./servers/platform.ts";

export const EVENT_NAMES = ["switchover", "kill", "freeze", "lossy", "restart", "etcd"] as const;
export type EventName = typeof EVENT_NAMES[number];

/** What an event acts on. */
export interface Scene {
  readonly platform: Platform;
  readonly primary: Member;
  readonly replicas: readonly Member[];
  readonly say: (step: string) => void;
  /** To be called when a replica has taken over from a primary that could not hand over its last writes. */
  readonly failedOver: () => void;
}

export interface PlatformEvent {
  /** For the table. */
  readonly title: string;
  readonly play: (scene: Scene) => Promise<void>;
}

/** How long the old primary stays away after the promotion: a client that waits for its return is seen to. */
const ABSENCE_MS = 5_000;
const UNREPLICATED_MS = 2_000;
const WITHOUT_PRIMARY_MS = 3_000;

export const EVENTS: Readonly<Record<EventName, PlatformEvent>> = {
  switchover: { title: "switchover", play: switchOver },
  kill: { title: "primary killed", play: kill },
  freeze: { title: "primary frozen", play: freeze },
  lossy: { title: "lossy failover, two nodes", play: loseWrites },
  restart: { title: "rolling restart", play: restartEach },
  etcd: { title: "etcd lost", play: loseEtcd },
};

async function switchOver({ platform, primary, replicas, say }: Scene): Promise<void> {
  say(`switchover from ${primary.name}`);
  const { ok, text } = await primary.order("switchover", { leader: primary.name });
  // Patroni stops waiting for the result after some seconds, and says so; the switchover goes on.
  if (!ok && !text.includes("status unknown")) throw new Error(`No switchover: ${text}`);
  say(`${(await platform.primary(replicas)).name} is the primary`);
}

async function kill(scene: Scene): Promise<void> {
  const { primary, say } = scene;
  await primary.kill();
  say(`${primary.name} is killed`);
  await awaitFailover(scene);
  primary.patroni.start();
  say(`${primary.name} starts`);
}

async function freeze(scene: Scene): Promise<void> {
  const { primary, say } = scene;
  const frozen = primary.freeze();
  say(`${primary.name} is frozen`);
  await awaitFailover(scene);
  signalAll(frozen, "SIGCONT");
  say(`${primary.name} goes on`);
}

/** The promoted replica lacks acknowledged writes, and no other replica is there to follow it. */
async function loseWrites(scene: Scene): Promise<void> {
  const { primary, replicas, say } = scene;
  const spares = replicas.slice(1);
  for (const { name, patroni } of spares) {
    await patroni.stop();
    say(`${name} is shut down`);
  }
  const senders = await primary.query<{ pid: number }>("select pid from pg_stat_replication");
  signalAll(senders.map(({ pid }) => pid), "SIGSTOP");
  say("replication stands still");
  await sleep(UNREPLICATED_MS);
  await kill(scene);
  for (const { patroni } of spares) patroni.start();
}

async function restartEach({ platform, primary, replicas, say }: Scene): Promise<void> {
  for (const member of [...replicas, primary]) {
    await platform.healthy();
    say(`${member.name} restarts`);
    const { ok, text } = await member.order("restart", {});
    if (!ok) throw new Error(`No restart of ${member.name}: ${text}`);
  }
}

/** A primary that cannot renew its lease restarts as a replica. */
async function loseEtcd({ platform, primary, say }: Scene): Promise<void> {
  await platform.etcd.kill();
  say("etcd is killed");
  await platform.waitFor(`${primary.name} to be demoted`, async () => {
    const rows = await primary.query("select where pg_is_in_recovery()");
    return rows.length > 0;
  });
  say(`${primary.name} is demoted`);
  await sleep(WITHOUT_PRIMARY_MS);
  platform.etcd.start();
  say("etcd starts");
  say(`${(await platform.primary()).name} is the primary`);
}

async function awaitFailover({ platform, replicas, say, failedOver }: Scene): Promise<void> {
  const successor = await platform.primary(replicas);
  failedOver();
  say(`${successor.name} is the primary`);
  await sleep(ABSENCE_MS);
}
