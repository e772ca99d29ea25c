/**
 * The sessions of a failover on all servers: they query the servers round by round, and carry out the plan's steps.
 *
 * @module
 */

import type { FailoverState, FailoverStep } from "./rules/state.ts";
import { hasRecord, notePrimary } from "./rules/synchronous-evidence.ts";
import { ServerSession } from "./server-session.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { hadStoppedReceiving } from "../health/stopped-receiving.ts";
import type { ServerView } from "../model/server-view.ts";
import { lacksWrites } from "../topology/rules/passed-over.ts";
import { callPromoteHook } from "./hooks.ts";
import { emitFailover } from "./run-failover.ts";
import { describeStep } from "./describe-step.ts";

/** A step that is sent to servers. */
export type ServerStep = Exclude<FailoverStep, { do: "await" | "done" | "yield" | "refuse" }>;

/** The sessions on all endpoints that can take part in a failover. */
export class ServerSessions {
  readonly all: readonly ServerSession[];
  readonly client: FailoverClient;
  /** The primary so far, and the next one if a person chose it. */
  readonly from: HealthEndpoint;
  readonly to: HealthEndpoint | undefined;
  /** The steps that were reported, in words. */
  readonly steps: string[] = [];

  /** The ids of the servers that have answered these sessions as replicas. */
  readonly #replicas = new Set<string>();

  constructor(client: FailoverClient, from: HealthEndpoint, to?: HealthEndpoint) {
    this.client = client;
    this.from = from;
    this.to = to;
    this.all = failoverServers(client).map((endpoint) => new ServerSession(client, endpoint));
  }

  of(id: string): ServerSession | undefined {
    return this.all.find(({ endpoint }) => endpoint.id === id);
  }

  /** Queries all servers. A silent server is queried too, but its answer is not awaited. Never rejects. */
  async queryAll(): Promise<void> {
    const waitedFor = this.all.filter(({ silent }) => !silent);
    for (const session of this.all) if (session.silent) void session.query();
    await Promise.all(waitedFor.map((session) => session.query()));
    for (const { endpoint, view } of this.all) {
      if (view?.role === "replica") this.#replicas.add(endpoint.id);
    }
  }

  /** Stores what a primary could no longer report when it is dead. */
  remember(id: string): void {
    const { failoverMemory, settings: { recovery } } = this.client;
    const report = this.of(id)?.view;
    if (report?.role !== "primary") return;
    const known = notePrimary(failoverMemory.lastPrimary, id, report);
    const isRecorded = recovery.synchronous === 0 ||
      this.all.some(({ view }) =>
        view?.role === "replica" && hasRecord(view, recovery.synchronous, known)
      );
    failoverMemory.lastPrimary = { ...known, isRecorded };
  }

  /** Reports a step, but not the same one twice in a row. */
  report(step: ServerStep, to?: string): void {
    const says = describeStep(step);
    if (this.steps.at(-1) === says) return;
    this.steps.push(says);
    emitFailover(this.client, this.from.id, to, { phase: "step", step: says, promoted: false });
  }

  /** Carries out a step. Rejects with the first `Failure`, or the error of the promote hook, which is awaited until `deadlineAt`. */
  async act(step: ServerStep, epoch: number, deadlineAt: number): Promise<void> {
    switch (step.do) {
      case "lock":
        // In order, and no further than one that another process holds: otherwise two processes could block each other.
        for (const id of step.ids) if (await this.of(id)?.lock() === false) return;
        return;
      case "fence":
        await Promise.all(
          step.ids.map(async (id) => await this.of(id)?.change((one) => one.fence())),
        );
        return;
      case "follow":
        return await this.of(step.id)?.change((one) => one.follow(step.to));
      case "synchronise":
        return await this.of(step.id)?.change((one) => one.synchronise(step.count, step.names));
      case "refuseWrites":
        return await this.of(step.id)?.change((one) => one.refuseWrites(step.refuses));
      case "promote": {
        const hook = this.client.settings.recovery.promote;
        if (!hook) return await this.of(step.id)?.change((one) => one.promote());
        const promotion = { to: step.id, from: this.from.id, epoch, deadlineAt };
        return await callPromoteHook(this.client, hook, promotion);
      }
    }
  }

  /** Gives up all locks. */
  release(): void {
    for (const session of this.all) session.release();
  }

  close(): void {
    for (const session of this.all) session.close();
  }

  /** The input of the plan. */
  state(epoch: number, isWaitOver = false): FailoverState {
    const from = this.from.id;
    const { failoverMemory, settings } = this.client;
    const { lastPrimary } = failoverMemory;
    // The list of another primary may lack standbys that confirm this one's commits.
    const known = lastPrimary?.id === from ? lastPrimary : undefined;
    const isAutomatic = !this.to || failoverMemory.isFailingBack;
    return {
      from,
      to: this.to?.id,
      confirmedPrimary: failoverMemory.confirmedPrimary,
      system: lastPrimary?.view.system,
      epoch,
      synchronous: Math.max(settings.recovery.synchronous, lastPrimary?.view.synchronous ?? 0),
      synchronousNames: known?.view.synchronousNames,
      demanded: isAutomatic ? settings.recovery.synchronous : 0,
      known,
      servers: this.all.map(({ endpoint, view, locked }) => {
        const { id, member, circuit, connector } = endpoint;
        return {
          id,
          name: failoverMemory.standbyNames.get(id),
          view,
          locked,
          isPromotable: member.endpoint.promotable && !member.isOtherDatabase &&
            circuit.phase !== "isolated",
          hadStopped: isAutomatic && view?.role === "replica" &&
            hadStoppedReceiving(endpoint, this.from, Number(view.position)),
          isPassedOver: this.#isPassedOver(endpoint, view),
          followAt: connector.followAt ?? id,
        };
      }),
      isWaitOver,
    };
  }

  /** A bar may be out of date: the server may have been rebuilt, and then promoted by this failover. */
  #isPassedOver({ id, member }: HealthEndpoint, view: ServerView | undefined): boolean {
    return member.bar !== undefined && member.bar.generation === view?.timeline &&
      !this.#replicas.has(id) && lacksWrites(this.client.topology, member);
  }
}

/** The endpoints that can take part in a failover. */
function failoverServers(client: FailoverClient): HealthEndpoint[] {
  return [...client.endpoints.values()].filter(isFailoverServer);
}

/** Whether replicas can be pointed at the endpoint. A further address of a server does not count as a server. */
export function isFailoverServer({ connector, member }: HealthEndpoint): boolean {
  return connector.followAt !== undefined && member.endpoint.access === "readWrite" &&
    !member.draining;
}

/** Whether a failover from the endpoint can keep every commit, as far as is known without a query. */
export function isReplicated(client: FailoverClient, from: HealthEndpoint): boolean {
  const endpoints = failoverServers(client);
  return endpoints.includes(from) && endpoints.length > 1;
}
