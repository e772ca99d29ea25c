/**
 * The coordinator: a Durable Object that stores the endpoint health and roles that a Worker's isolates share (the
 * shared state). The coordinator also runs the health checks from its alarm, unless `probe.intervalMs` is 0, which
 * leaves them to the isolates.
 *
 * Each change is stored before it is reported, so restarts and deploys lose nothing. With automatic failover the
 * coordinator keeps its database connections open until a minute after the last report from an isolate, and therefore
 * detects a crash at once. Otherwise it closes them after each check, so that it can hibernate.
 *
 * @module
 */

import { EVERY_OPTION } from "../../../src/options/every-option.ts";
import { due } from "../../../src/sharing/rules/due.ts";
import { snapshotOf, syncPaceMs } from "../../../src/sharing/rules/snapshot.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Command, Report, Snapshot } from "../../../src/model/shared-state.ts";
import type { ClusterRules } from "../../../src/model/cluster-rules.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { ClaimAnswer, ClaimRequest, StrongStore } from "../../../src/ports/store.ts";
import { durableObjectRuntime } from "../../shared/runtimes/workers.ts";
import {
  claimOperation,
  commandOperation,
  type StoreOperation,
  syncOperation,
} from "../../stores/cell/store-operation.ts";
import { PersistentState, type SqlStorage } from "../../stores/durable-object/mod.ts";
import { Alarm, type AlarmStorage } from "./alarm.ts";
import { OwnDatabase } from "./own-database.ts";
import { runCommand } from "./run-command.ts";
import { SnapshotCopier, WRITE_INTERVAL_MS } from "./snapshot-copy.ts";
import { isDurableObject } from "./watchdog.ts";

/**
 * After this long without a report from an isolate, the health checks stop, unless an endpoint is down or recovering.
 * Active isolates report every ten seconds.
 */
const IDLE_AFTER_MS = 60_000;
/**
 * The alarm delay of an urgent health check, which runs ahead of schedule when an isolate reports a failing endpoint.
 * Reports that arrive during the delay share one check.
 */
const URGENT_CHECK_DELAY_MS = 20;
/** The minimum interval between the urgent health checks that failure reports trigger. */
const URGENT_CHECK_INTERVAL_MS = 1_000;
/** In an outage a sync goes with each health check. Only after this long without one does it get an alarm of its own. */
const OUTAGE_SYNC_MS = 2_000;

/** The dependencies of a `Coordinator`. */
export interface CoordinatorParts {
  readonly storage: SqlStorage & AlarmStorage;
  /** The Worker's client options. The coordinator replaces their `store` with its own state. */
  readonly options: HoldfastOptions;
  /** Keeps the Durable Object alive for work that continues after a response. */
  readonly waitUntil: (work: Promise<unknown>) => void;
}

/** The coordinator's logic, separate from the Durable Object class that exposes it over RPC. */
export class Coordinator {
  readonly #rules: ClusterRules;
  readonly #probes: boolean;
  readonly #own: OwnDatabase;
  readonly #state: PersistentState;
  readonly #alarm: Alarm;
  readonly #copier: SnapshotCopier | undefined;
  readonly #waitUntil: CoordinatorParts["waitUntil"];
  /** The coordinator's own client, which runs health checks and operator commands. */
  readonly #db: Holdfast;
  /** When the last report from an isolate arrived. */
  #lastReportAt = -Infinity;
  /** When the next regular health check is due. */
  #nextCheckAt = -Infinity;
  /** An endpoint was reported as down or unresponsive, and no health check has started since. */
  #needsUrgentCheck = false;
  #lastUrgentCheckAt = -Infinity;
  #isChecking = false;
  /** The number of operator commands in progress. */
  #runningCommands = 0;
  /** Whether checks go on between reports: for an automatic failover, or because the application chose their interval. */
  readonly #keepsInterval: boolean;
  #lastCheckAt = -Infinity;

  /** Throws an `OptionError` if the options are invalid. */
  constructor({ storage, options, waitUntil }: CoordinatorParts) {
    const { settings, endpoints } = resolveOptions(options, EVERY_OPTION);
    const now = (): number => Date.now();
    this.#rules = settings.sharing.rules;
    this.#probes = settings.probe.intervalMs > 0;
    this.#own = new OwnDatabase(endpoints);
    this.#keepsInterval =
      [settings.recovery.failover, settings.recovery.failback].includes("automatic") ||
      settings.probe.isIntervalGiven;
    this.#waitUntil = waitUntil;
    this.#alarm = new Alarm(storage, now);
    this.#state = new PersistentState({
      storage,
      now,
      warn: (because) =>
        options.observer?.({
          type: "store",
          store: "durable-object",
          phase: "lost",
          because,
          at: now(),
        }),
    });
    const copy = isDurableObject(options.store) ? options.store.copy : undefined;
    this.#copier = copy && new SnapshotCopier(copy, this.#state);
    this.#db = createHoldfastOn({ ...durableObjectRuntime, coordinates: true }, {
      ...options,
      store: this.#localStore(),
    });
  }

  /** Merges an isolate's report into the shared state, and returns the new snapshot. */
  sync(report: Report): Snapshot {
    const before = this.#state.cluster;
    const snapshot = this.#apply(syncOperation(report));
    if (!this.#own.isSubjectOf(snapshot)) return snapshot;
    this.#lastReportAt = this.#state.now();
    const hasNewSuspect = hasNewFailureReport(before, this.#state.cluster);
    if (this.#probes && hasNewSuspect) this.#requestUrgentCheck();
    this.#scheduleWork();
    // Check now: an alarm takes 20 to 50 ms to fire. The alarm stays set in case the runtime cancels this work.
    if (this.#needsUrgentCheck && !this.#isChecking) this.#waitUntil(this.#checkAndSchedule());
    return this.#withProbesFlag(snapshot);
  }

  /** Handles an isolate's request to send the trial call of a half-open circuit. At most one isolate gets the trial. */
  claim(request: ClaimRequest): ClaimAnswer {
    const answer = this.#apply(claimOperation(request));
    this.#scheduleWork();
    return answer;
  }

  /** Runs an operator command. A failover or failback changes the database first, and then the shared state. */
  async command(command: Command): Promise<Snapshot> {
    const operation = commandOperation(this.#own.named(command));
    const own = this.#own.commandFor(command);
    if (own === undefined) return this.#withProbesFlag(this.#apply(operation));
    const state = snapshotOf(
      this.#own.stateIn(this.#state.cluster),
      this.#state.now(),
      this.#rules,
    );
    this.#runningCommands++;
    const shouldRecord = await runCommand(this.#db, own, this.#own.translate(state))
      .finally(() => this.#runningCommands--);
    const snapshot = shouldRecord ? this.#apply(operation) : this.snapshot();
    this.#scheduleWork();
    return this.#withProbesFlag(snapshot);
  }

  /** The present shared state. */
  snapshot(): Snapshot {
    return snapshotOf(this.#state.cluster, this.#state.now(), this.#rules, this.#probes);
  }

  /** Sets the alarm again if it was lost while work is pending. */
  wake(): void {
    this.#scheduleWork();
  }

  /** Runs the work that is due when the alarm fires. Never rejects, because Cloudflare would retry the alarm. */
  async onAlarm(firedAt: number): Promise<void> {
    this.#alarm.reset();
    try {
      this.#apply(TICK);
      if (this.#probes) await this.#runHealthChecks();
      this.#apply(TICK);
    } catch {
      // The stored state is unreadable because a newer version of holdfast wrote it. The error is ignored here, since
      // the next RPC call reports it.
    } finally {
      this.#scheduleWork(firedAt);
    }
  }

  async #checkAndSchedule(): Promise<void> {
    await this.#runHealthChecks();
    this.#scheduleWork();
  }

  /** Runs the health checks that are due. Never rejects. */
  async #runHealthChecks(): Promise<void> {
    // The `tick()` below includes the urgent check: it reads the shared state, and checks the endpoints that were
    // reported as failing.
    this.#needsUrgentCheck = false;
    this.#isChecking = true;
    if (this.#state.now() >= this.#nextCheckAt) this.#lastCheckAt = this.#state.now();
    const { nextInMs } = await this.#db.tick();
    this.#isChecking = false;
    this.#nextCheckAt = this.#state.now() + nextInMs;
  }

  #requestUrgentCheck(): void {
    const now = this.#state.now();
    if (now - this.#lastUrgentCheckAt < URGENT_CHECK_INTERVAL_MS) return;
    this.#lastUrgentCheckAt = now;
    this.#needsUrgentCheck = true;
  }

  #apply<T>(operation: StoreOperation<T>): T {
    const { version } = this.#state.cluster;
    const answer = this.#state.apply(operation, { random: Math.random(), rules: this.#rules });
    // The alarm is stored with the change, so the copy follows even if the object ends before it schedules its work.
    if (this.#state.cluster.version !== version && this.#copier?.dueInMs() !== undefined) {
      this.#alarm.scheduleIn(WRITE_INTERVAL_MS);
    }
    return answer;
  }

  /** Copies the shared state to Workers KV if a copy is configured and due, and sets the alarm for the next task. */
  #scheduleWork(firedAt?: number): void {
    if (this.#copier?.dueInMs() === 0) {
      this.#waitUntil(this.#copier.write(this.snapshot()));
    }
    const delayMs = this.#wakeInMs();
    if (delayMs !== undefined) this.#alarm.scheduleIn(delayMs, firedAt);
  }

  /** The time until the next task is due, or `undefined` if the object has no reason to wake up. */
  #wakeInMs(): number | undefined {
    const cluster = this.#own.stateIn(this.#state.cluster);
    const now = this.#state.now();
    const soonest: number[] = [];
    // Health checks follow traffic. In a long outage the isolates run the trials.
    const isUsed = this.#keepsInterval
      ? now - this.#lastReportAt <= IDLE_AFTER_MS
      : this.#lastReportAt > this.#lastCheckAt;
    const isBusy = syncPaceMs(cluster, now, this.#rules) < this.#rules.quietSyncMs;
    if (isBusy || (isUsed && this.#probes)) {
      const busySyncMs = Math.max(this.#rules.busySyncMs, this.#probes ? OUTAGE_SYNC_MS : 0);
      soonest.push(due(cluster, now, { ...this.#rules, busySyncMs }).wakeInMs ?? Infinity);
      if (this.#probes) {
        soonest.push(
          this.#needsUrgentCheck ? URGENT_CHECK_DELAY_MS : Math.max(0, this.#nextCheckAt - now),
        );
      }
    }
    soonest.push(this.#copier?.dueInMs() ?? Infinity);
    const delayMs = Math.min(...soonest);
    return Number.isFinite(delayMs) ? delayMs : undefined;
  }

  /**
   * Sets the snapshot's `probes` field: whether this coordinator runs health checks. The value comes from the options
   * and is not stored in the shared state.
   */
  #withProbesFlag(snapshot: Snapshot): Snapshot {
    return { ...snapshot, probes: this.#probes && this.#own.isSubjectOf(snapshot) };
  }

  /** The store of the coordinator's own client. It accesses the shared state directly, without RPC. */
  #localStore(): StrongStore {
    return {
      name: "durable-object",
      consistency: "strong",
      sync: async (report) => this.#withProbesFlag(this.#apply(syncOperation(report))),
      claim: async (request) => this.#apply(claimOperation(request)),
      // Record nothing while `Coordinator.command()` runs, because that method records the operator's command itself.
      // The client executes a failback as a failover in the opposite direction. If both were recorded, the failback
      // would reverse that failover in the shared state.
      command: async (command) =>
        this.#runningCommands > 0
          ? this.snapshot()
          : this.#withProbesFlag(this.#apply(commandOperation(command))),
    };
  }
}

const TICK: StoreOperation<undefined> = { event: { type: "tick" }, answer: () => undefined };

/** Whether any endpoint has become suspect, or is reported as down by a process that did not report it as down before. */
function hasNewFailureReport(before: Cluster, after: Cluster): boolean {
  return after.endpoints.some(({ id, accusers, suspicion }) => {
    const known = before.endpoints.find((one) => one.id === id);
    if (suspicion !== undefined && suspicion.since !== known?.suspicion?.since) return true;
    const previous = known?.accusers ?? [];
    return accusers.some(({ reporter }) => !previous.some((one) => one.reporter === reporter));
  });
}
