/**
 * An isolate's dealings with the store: reports, what comes back, and the trials it makes for all.
 */

import {
  admits,
  type Circuit,
  CIRCUIT_DEFAULTS,
  closedCircuit,
  cooldownMs,
  stepCircuit,
} from "../../../../src/health/rules/circuit-breaker.ts";
import { validMs } from "../../../../src/sharing/rules/adopt.ts";
import type { CachedEndpoint, CachedSnapshot } from "../../../../src/sharing/rules/merge.ts";
import {
  type Report,
  SHARED_STATE_FORMAT,
  type Snapshot,
} from "../../../../src/model/shared-state.ts";
import { isLeftToOthers } from "../../../../src/sharing/rules/reporting.ts";
import { agedPauseMs } from "../../../../src/sharing/rules/shared-circuit.ts";
import type { Isolate } from "./isolate.ts";
import { lookMs } from "./look.ts";
import type { Post } from "./post.ts";
import { type TrialResult, wordsOf } from "./words.ts";
import type { World } from "./world.ts";

/** Until a call to the store is given up. */
const DEADLINE_MS = 2_000;
/** The breaker for the store. */
const BREAKER = { ...CIRCUIT_DEFAULTS, consecutiveFailures: 3, successesToClose: 1 };
const NO_TOTALS = { calls: 0, failures: 0, slow: 0 };

export class Correspondent {
  readonly #world: World;
  readonly #isolate: Isolate;
  readonly #post: Post;
  /** Of those whose report got lost half say the same again, and half say it anew. */
  readonly #repeats: boolean;
  #store: Circuit = closedCircuit;
  #cached: CachedSnapshot | undefined;
  #seq = 0;
  #ackedAt: number | undefined;
  #sentAt = -Infinity;
  #lost: Report | undefined;
  #isSending = false;
  #dueAt = 0;
  #isReturning = true;
  /** By endpoint: the token of the last trial that it began. */
  readonly #tried: number[] = [];
  #result: TrialResult | undefined;

  constructor(world: World, isolate: Isolate, post: Post) {
    this.#world = world;
    this.#isolate = isolate;
    this.#post = post;
    this.#repeats = world.random() < 0.5;
    // A cold start: it asks at once, and goes on without an answer.
    this.#plan(isolate.clock.now());
  }

  get cached(): CachedSnapshot | undefined {
    return this.#cached;
  }

  /** Whether it was told, and not too long ago, that an endpoint is out. */
  isTold(id: string): boolean {
    const entry = this.#cached?.endpoints.find((one) => one.id === id);
    if (entry === undefined || this.#cached === undefined) return false;
    const { takenAt, nextSyncMs } = this.#cached;
    return (entry.phase !== "closed" || entry.held) &&
      this.#isolate.clock.now() - takenAt <= validMs(nextSyncMs);
  }

  /** An endpoint began to fail, or its own circuit opened. What it was told of that endpoint holds for this opening too. */
  hasNews(index: number): void {
    const { id } = this.#world.truth.targets[index] ?? {};
    const entry = this.#cached?.endpoints.find((one) => one.id === id);
    if (entry !== undefined && this.#cached !== undefined && this.isTold(entry.id)) {
      this.#adopt(entry, this.#cached, this.#isolate.clock.now());
    }
    if (this.#isSending) return;
    const { machine } = this.#world.plan;
    const now = this.#isolate.clock.now();
    const moment = { now, lastAt: this.#sentAt, random: this.#world.random() };
    this.#plan(machine.urgentSyncAt(this.#dueAt, this.#cached, moment));
  }

  #plan(dueAt: number): void {
    this.#dueAt = dueAt;
    this.#isolate.clock.at(dueAt, () => {
      if (this.#dueAt === dueAt && this.#isolate.isAlive && !this.#isSending) this.#send();
    });
  }

  #send(): void {
    const now = this.#isolate.clock.now();
    if (!this.#enter(now)) return this.#plan(now + Math.max(1, cooldownMs(this.#store, now)));
    this.#isSending = true;
    this.#sentAt = now;
    const report = (this.#repeats ? this.#lost : undefined) ?? this.#compose(now);
    this.#lost = report;
    const seq = report.seq;
    let isOver = false;
    if (this.#isReturning) this.#world.ledger.arrived(this.#world.agenda.now);
    this.#isReturning = false;
    this.#post.sync(this.#isolate.place, report, (snapshot) => {
      if (!this.#isolate.isAlive) return;
      if (!isOver && seq === this.#seq) this.#acknowledge(report, now);
      isOver = true;
      this.#take(snapshot);
    });
    this.#isolate.clock.at(now + DEADLINE_MS, () => {
      if (isOver || !this.#isolate.isAlive) return;
      isOver = true;
      this.#fail();
    });
  }

  /** Whether the breaker for the store lets a call pass. */
  #enter(now: number): boolean {
    if (!admits(this.#store, now, BREAKER)) return false;
    this.#store = stepCircuit(this.#store, { type: "trial" }, now, BREAKER);
    return true;
  }

  #compose(now: number): Report {
    this.#isolate.recallAnswers();
    return {
      v: SHARED_STATE_FORMAT,
      reporter: this.#isolate.name,
      seq: ++this.#seq,
      sinceMs: this.#ackedAt === undefined ? 0 : now - this.#ackedAt,
      endpoints: wordsOf(this.#world, this.#isolate.own, {
        now,
        result: this.#result,
      }),
    };
  }

  #acknowledge(report: Report, composedAt: number): void {
    const now = this.#isolate.clock.now();
    this.#lost = undefined;
    this.#ackedAt = composedAt;
    this.#isSending = false;
    const told = report.endpoints.find(({ trial }) => trial !== undefined)?.trial;
    if (told !== undefined && told.token === this.#result?.token) this.#result = undefined;
    this.#store = stepCircuit(this.#store, { type: "success" }, now, BREAKER);
  }

  #fail(): void {
    const now = this.#isolate.clock.now();
    this.#isSending = false;
    this.#isReturning = true;
    const { random, plan: { machine, rules } } = this.#world;
    const failure = { type: "failure", totals: NO_TOTALS, random: random() } as const;
    this.#store = stepCircuit(this.#store, failure, now, BREAKER);
    const paceMs = this.#cached?.nextSyncMs ?? rules.busySyncMs;
    this.#plan(Math.max(
      machine.nextSyncAt(now, paceMs, random()),
      now + cooldownMs(this.#store, now),
    ));
  }

  #take(snapshot: Snapshot): void {
    const { random, plan: { machine } } = this.#world;
    const now = this.#isolate.clock.now();
    this.#cached = machine.merge(this.#cached, snapshot, now);
    for (const entry of this.#cached.endpoints) {
      this.#adopt(entry, this.#cached, now);
      this.#tryIfGranted(entry);
    }
    if (this.#isSending) return;
    // A result is waited for by all; there is only one of it.
    if (this.#result !== undefined) return this.#plan(now);
    const { endpoints, probes, spreadMs } = this.#cached;
    const pauses = endpoints.filter((one) =>
      one.phase === "open" && one.until > now && (!probes || isLeftToOthers(one))
    );
    const trialAt = Math.min(...pauses.map(({ until }) => until)) + random() * spreadMs;
    this.#plan(Math.min(trialAt, machine.nextSyncAt(now, snapshot.nextSyncMs, random())));
  }

  #adopt(entry: CachedEndpoint, cached: CachedSnapshot, now: number): void {
    const { random, plan: { machine }, truth } = this.#world;
    const index = truth.indexOf(entry.id);
    const own = this.#isolate.own[index];
    if (own === undefined) return;
    const { fleet, nextSyncMs } = cached;
    const around = { now, fleet, nextSyncMs, random: random() };
    const { event, ramp, adopted } = machine.adopt(entry, own, around);
    own.adopted = adopted;
    own.fleetRamp = ramp;
    if (event !== undefined) this.#isolate.move(index, event);
    this.#isolate.count(index);
  }

  #tryIfGranted({ id, trial, suspectSince, openedAt }: CachedEndpoint): void {
    const { truth, agenda, ledger, random, plan } = this.#world;
    const { name, place, clock } = this.#isolate;
    const index = truth.indexOf(id);
    if (trial?.by !== name || trial.token === this.#tried[index]) return;
    this.#tried[index] = trial.token;
    ledger.looked(index, agenda.now);
    const passed = truth.reaches(place, index);
    agenda.after(lookMs(passed, random), () => {
      const own = this.#isolate.own[index];
      if (!this.#isolate.isAlive || own === undefined) return;
      if (passed) own.answeredAt = clock.now();
      else if (agedPauseMs(clock.now() - (suspectSince ?? openedAt), plan.rules) > 0) return;
      this.#result = { index, token: trial.token, passed };
      if (!this.#isSending) this.#plan(clock.now());
    });
  }
}
