/**
 * One run, from one seed, of a cluster whose primary a platform chooses: failovers that lose writes,
 * upgrades, restores, old primaries that come back.
 *
 * Two promises hold at every moment. No process writes to another server than the platform's primary.
 * That includes a server that it has passed over, however long the primary is away.
 * And once the primary has been up for the time that the incident allows, every process writes to it.
 */

import type { Random } from "../../../../src/ports/runtime.ts";
import type { PrimaryPolicy } from "../../../../src/topology/rules/primary-contest.ts";
import { seeded } from "../../../support/virtual.ts";
import type { Ended } from "../failover/play.ts";
import { Breach } from "../failover/watch.ts";
import { between } from "../failover/world.ts";
import { Cluster, type Server } from "./cluster.ts";
import { Process } from "./process.ts";

const INCIDENTS = 4;
const STEP_MS = 500;
/** Transactions in each step. */
const WRITES = 10;
/** Every endpoint has been probed within this time. */
const ROUND_MS = 12_000;
/** The longest outage of a primary that is only restarted, or whose machine is. */
const RESTART_MS = 8_000;
const REBOOT_MS = 700_000;

export interface PlatformOptions {
  readonly onHistoryChange?: PrimaryPolicy["onHistoryChange"];
  readonly tell?: (at: number, what: string) => void;
}

export function playPlatform(seed: number, options: PlatformOptions = {}): Ended {
  const run = new Run(seeded(seed), options);
  let breach: string | undefined;
  try {
    run.play();
  } catch (error) {
    if (!(error instanceof Breach)) throw error;
    breach = error.message;
  }
  return { ...run.ended, seed, breach };
}

class Run {
  readonly ended = {
    servers: 0,
    synchronous: 0,
    promotions: 0,
    acknowledged: 0,
    incidents: 0,
    restMs: 0,
  };
  readonly #random: Random;
  readonly #options: PlatformOptions;
  readonly #cluster: Cluster;
  readonly #processes: Process[] = [];
  #now = 0;

  constructor(random: Random, options: PlatformOptions) {
    this.#random = random;
    this.#options = options;
    this.ended.servers = 2 + Math.floor(random() * 3);
    this.#cluster = new Cluster(this.ended.servers);
  }

  play(): void {
    const incidents = [
      () => void this.#failOver(),
      () => this.#upgrade(),
      () => this.#restoreInPlace(),
      () => this.#restoreBeside(),
      () => this.#returnOldPrimary(),
    ];
    this.#startProcess();
    for (; this.ended.incidents < INCIDENTS; this.ended.incidents++) {
      this.#pass(ROUND_MS);
      this.#pick(incidents)();
      if (this.#random() < 0.5 && !this.#isAmbiguous()) this.#startProcess();
      for (const server of this.#cluster.others) this.#cluster.rebuild(server);
      this.#expectWrites(0);
    }
  }

  /** A replica that may lack the last seconds is promoted. Returns the old primary. */
  #failOver(): Server {
    const cluster = this.#cluster;
    const [old, next] = [cluster.lead, this.#pick(cluster.others)];
    next.isCutOff = true;
    this.#pass(between(this.#random, 0, 15_000));
    old.isUp = false;
    this.#pass(between(this.#random, 0, 30_000));
    cluster.promote(next);
    this.#lead(next, "is promoted");
    this.#expectWrites(STEP_MS);
    for (const server of cluster.others) {
      if (server !== old && this.#random() < 0.5) cluster.rebuild(server);
    }
    return old;
  }

  #returnOldPrimary(): void {
    const cluster = this.#cluster;
    const old = this.#failOver();
    this.#pass(ROUND_MS);
    if (this.#random() < 0.5) {
      cluster.start(old);
      return this.#restart(REBOOT_MS);
    }
    cluster.lead.isUp = false;
    this.#pass(between(this.#random, 0, 30_000));
    cluster.start(old);
    this.#pass(between(this.#random, 0, REBOOT_MS));
    const gone = cluster.lead;
    this.#lead(old, "is the old primary, and is chosen by an operator");
    for (const process of this.#processes) process.choose(gone, old);
    this.#expectWrites(ROUND_MS);
  }

  /** The replicas stay as they are, or are upgraded before the primary starts. */
  #upgrade(): void {
    const cluster = this.#cluster;
    const { lead } = cluster;
    lead.isUp = false;
    Object.assign(lead, { system: lead.system + 1, timeline: 1 });
    for (const server of cluster.others) if (this.#random() < 0.5) cluster.rebuild(server);
    this.#pass(between(this.#random, STEP_MS, 20_000));
    cluster.start(lead);
    this.#lead(lead, "is upgraded");
    this.#expectWrites(STEP_MS);
  }

  #restoreInPlace(): void {
    const { lead } = this.#cluster;
    lead.isUp = false;
    this.#pass(between(this.#random, STEP_MS, 20_000));
    lead.timeline = 1 + Math.floor(this.#random() * (lead.timeline + 1));
    lead.transactions -= 2_000;
    for (const server of this.#cluster.others) server.isCutOff = true;
    this.#cluster.start(lead);
    this.#lead(lead, `is restored to timeline ${lead.timeline}`);
    this.#expectWrites(3_000);
  }

  #restoreBeside(): void {
    const stray = this.#pick(this.#cluster.others);
    this.#options.tell?.(this.#now, `${stray.id} is restored beside the primary`);
    this.#cluster.start(stray);
    stray.transactions -= 2_000;
    this.#cluster.promote(stray);
    const besideMs = between(this.#random, 0, 30_000);
    this.#pass(besideMs);
    // Only after a round of probes has every process passed it over.
    this.#restart(besideMs > ROUND_MS ? REBOOT_MS : RESTART_MS);
  }

  #restart(mostMs: number): void {
    const { lead } = this.#cluster;
    this.#options.tell?.(this.#now, `${lead.id} is restarted`);
    lead.isUp = false;
    this.#pass(between(this.#random, 0, mostMs));
    this.#cluster.start(lead);
    this.#expectWrites(STEP_MS);
    this.#pass(ROUND_MS);
  }

  /**
   * Whether a replica follows an old primary that has as many transactions as its successor, or
   * more. To a process without a past that successor looks like a restored backup.
   */
  #isAmbiguous(): boolean {
    const { lead, others } = this.#cluster;
    return others.some(({ upstream }) =>
      upstream?.isUp === true && upstream !== lead &&
      lead.transactions <= upstream.transactions
    );
  }

  #lead(server: Server, what: string): void {
    this.#options.tell?.(this.#now, `${server.id} ${what}`);
    this.#cluster.lead = server;
    this.ended.promotions++;
  }

  #startProcess(): void {
    const { onHistoryChange = "follow" } = this.#options;
    const policy = { failover: "manual", onHistoryChange } as const;
    const process = new Process(this.#cluster, this.#random, policy);
    this.#options.tell?.(this.#now, "a process starts");
    // The first write waits for the first round of probes.
    process.probe(this.#now);
    this.#processes.push(process);
    this.#expectWrites(6_000);
  }

  #expectWrites(withinMs: number): void {
    const since = this.#now;
    for (;;) {
      const waiting = this.#processes.find(({ target }) => target !== this.#cluster.lead);
      if (waiting === undefined) break;
      if (this.#now - since >= withinMs) {
        throw new Breach(
          `no write to ${this.#cluster.lead.id} in ${withinMs} ms: ${String(waiting)}`,
        );
      }
      this.#pass(STEP_MS);
    }
    this.ended.restMs = Math.max(this.ended.restMs, this.#now - since);
  }

  #pass(ms: number): void {
    for (const until = this.#now + ms; this.#now < until;) {
      this.#now += STEP_MS;
      this.#cluster.advance(this.#now, WRITES);
      for (const process of this.#processes) {
        process.probe(this.#now);
        const { target } = process;
        if (target === undefined) continue;
        if (target !== this.#cluster.lead) {
          throw new Breach(
            `a write to ${target.id}, not ${this.#cluster.lead.id}: ${String(process)}`,
          );
        }
        this.ended.acknowledged++;
      }
    }
  }

  #pick<T>(among: readonly T[]): T {
    return among[Math.floor(this.#random() * among.length)] as T;
  }
}
