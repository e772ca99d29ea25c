/**
 * One that looks after the servers, as the drive's steward does: asks all, does what the plan says, asks again. It
 * may die, dawdle or be wrong about the primary's death at any moment.
 */

import { newPrimaryIn } from "../../../../src/failover/rules/new-primary.ts";
import type {
  FailoverState,
  FailoverStep,
  KnownPrimary,
} from "../../../../src/failover/rules/state.ts";
import { notePrimary } from "../../../../src/failover/rules/synchronous-evidence.ts";
import type { ServerView } from "../../../../src/model/server-view.ts";
import { type KnownRoles, tell } from "./known-roles.ts";
import { Line } from "./line.ts";
import type { Plans } from "./plans.ts";
import { type Server, SYSTEM } from "./server.ts";
import { between, type World } from "./world.ts";

const LOOK_EVERY_MS = 20;
const AWAIT_MS = 2;
const ATTEMPT_MS = 400;
const IMPATIENT_AFTER_MS = 60;
/** One in so many dawdles between its decision and what it does. */
const DAWDLES_RATIO = 0.004;

interface Attempt {
  readonly plan: (state: FailoverState) => FailoverStep;
  readonly from: string;
  readonly to: string | undefined;
  readonly epoch: number;
  readonly names: readonly string[] | undefined;
  readonly begun: number;
}

/** What it knows from before. */
export interface CachedEndpoint {
  readonly primary: string;
  readonly epoch: number;
  readonly names: readonly string[] | undefined;
}

export class Coordinator {
  readonly #world: World;
  readonly #plans: Plans;
  readonly node: number;
  readonly #lines: (Line | undefined)[] = [];
  readonly #views: (ServerView | undefined)[] = [];
  readonly #met = new Set<string>();
  entry: CachedEndpoint;
  readonly #roles: KnownRoles | undefined;
  #attempt: Attempt | undefined;
  #known: KnownPrimary | undefined;
  #wished: string | undefined;
  #missed = 0;
  #suspects = false;
  #alive = true;

  /** `roles`: what it goes by beside other primaries than those that failovers make; else the newest one is right. */
  constructor(world: World, plans: Plans, node: number, entry: CachedEndpoint, roles?: KnownRoles) {
    this.#world = world;
    this.#roles = roles;
    this.#plans = plans;
    this.node = node;
    this.entry = entry;
    this.#later(between(world.random, 0, LOOK_EVERY_MS), () => this.#look());
  }

  get busy(): boolean {
    return this.#attempt !== undefined;
  }

  die(): void {
    this.#alive = false;
    for (const line of this.#lines) line?.close();
  }

  /** A person wants another primary. */
  wish(to: string): void {
    this.#wished = to;
  }

  /** It takes the primary for dead. */
  suspect(): void {
    this.#suspects = true;
  }

  #look(): void {
    const { servers } = this.#world;
    let missing = servers.length;
    for (const server of servers) {
      this.#ask(server, tell, (told) => {
        const view = told?.view;
        this.#views[server.node] = view;
        if (told === undefined) this.#roles?.miss(server);
        else this.#roles?.hear(server, told);
        if (view !== undefined) this.#met.add(server.id);
        if (--missing === 0) this.#decide();
      });
    }
  }

  #decide(): void {
    this.#attempt ??= this.#begin();
    const attempt = this.#attempt;
    if (attempt === undefined) return this.#later(LOOK_EVERY_MS, () => this.#look());
    const view = this.#viewOf(attempt.from);
    if (view?.role === "primary") this.#known = notePrimary(this.#known, attempt.from, view);
    const state = this.#state(attempt);
    const risen = attempt.plan === this.#plans.upkeep ? undefined : newPrimaryIn(state);
    if (risen !== undefined) this.#roles?.appoint(attempt.from, risen.id);
    const step = attempt.plan(state);
    const { random, tell } = this.#world;
    tell?.(`c${this.node} ${attempt.from}: ${JSON.stringify(step)}`);
    if (random() < DAWDLES_RATIO) this.#later(between(random, 10, 150), () => this.#carryOut(step));
    else this.#carryOut(step);
  }

  #begin(): Attempt | undefined {
    this.#learn();
    const { primary: from, epoch, names } = this.entry;
    const view = this.#viewOf(from);
    this.#missed = view?.role === "primary" ? 0 : this.#missed + 1;
    const about = { from, epoch, names, begun: this.#world.agenda.now };
    const to = this.#wished;
    this.#wished = undefined;
    if (this.#missed > 1 || this.#suspects) {
      this.#suspects = false;
      this.#missed = 0;
      return { ...about, plan: this.#plans.failover, to: undefined };
    }
    if (this.#missed > 0) return undefined;
    return to !== undefined && to !== from
      ? { ...about, plan: this.#plans.switchover, to }
      : { ...about, plan: this.#plans.upkeep, to: undefined };
  }

  #learn(): void {
    if (this.#roles !== undefined) return this.#follow(this.#roles);
    let newest: Server | undefined;
    for (const server of this.#world.servers) {
      const view = this.#views[server.node];
      if (view?.role !== "primary" || view.timeline === undefined) continue;
      if (view.timeline < this.entry.epoch) continue;
      if (newest !== undefined && view.timeline <= (this.#viewOf(newest.id)?.timeline ?? 0)) {
        continue;
      }
      newest = server;
    }
    const view = newest && this.#views[newest.node];
    if (newest === undefined || view?.timeline === undefined) return;
    this.entry = {
      primary: newest.id,
      epoch: view.timeline,
      names: view.synchronous > 0 ? view.synchronousNames : undefined,
    };
  }

  #follow({ primary, epoch }: KnownRoles): void {
    if (primary === undefined) return;
    const { id } = primary.endpoint;
    const view = this.#viewOf(id);
    const known = this.entry.primary === id ? this.entry.names : undefined;
    const names = view?.role === "primary" && view.synchronous > 0 ? view.synchronousNames : known;
    this.entry = { primary: id, epoch: primary.generation ?? epoch, names };
  }

  #state({ from, to, epoch, names, begun }: Attempt): FailoverState {
    const { servers, synchronous, agenda } = this.#world;
    return {
      from,
      to,
      system: SYSTEM,
      epoch,
      synchronous,
      synchronousNames: names,
      demanded: to === undefined ? synchronous : 0,
      known: this.#known?.id === from ? this.#known : undefined,
      isWaitOver: agenda.now - begun > IMPATIENT_AFTER_MS,
      servers: servers.map((server) => ({
        id: server.id,
        view: this.#views[server.node],
        name: this.#met.has(server.id) ? server.id : undefined,
        locked: this.#lines[server.node]?.locked ?? "no",
        isPromotable: true,
        followAt: server.address,
      })),
    };
  }

  #carryOut(step: FailoverStep): void {
    switch (step.do) {
      case "await":
        return this.#again(AWAIT_MS);
      case "lock":
        return this.#askAll(step.ids, (server, session) => server.lock(session), (line, held) => {
          line.locked = held ? "us" : "others";
        });
      case "fence":
        return this.#askAll(step.ids, (server) => {
          server.follow("fenced");
          return true;
        });
      case "follow":
        return this.#askAll([step.id], (server) => {
          server.follow(step.to);
          return true;
        });
      case "synchronise":
        return this.#askAll(
          [step.id],
          (server) => {
            server.synchronise(step.count, step.names);
            return true;
          },
        );
      case "promote":
        return this.#askAll([step.id], (server) => {
          server.promote();
          return true;
        });
      case "refuseWrites":
        return this.#askAll([step.id], (server) => {
          server.refusesWrites = step.refuses;
          return true;
        });
      case "done":
      case "refuse":
      case "yield":
        return this.#end();
      default:
        step satisfies never;
    }
  }

  #askAll<T>(
    ids: readonly string[],
    what: (server: Server, session: { open: boolean }) => T,
    told?: (line: Line, answer: T) => void,
  ): void {
    let missing = ids.length;
    for (const id of ids) {
      const server = this.#world.servers.find((one) => one.id === id) as Server;
      this.#ask(server, what, (answer, line) => {
        if (answer !== undefined) told?.(line, answer);
        if (--missing === 0) this.#again(0);
      });
    }
  }

  #ask<T>(
    server: Server,
    what: (server: Server, session: { open: boolean }) => T,
    told: (answer: T | undefined, line: Line) => void,
  ): void {
    let line = this.#lines[server.node];
    if (line === undefined || !line.open) {
      line = this.#lines[server.node] = new Line(this.#world, this.node, server);
    }
    const asked = line;
    asked.ask(what, (answer) => {
      if (this.#alive) told(answer, asked);
    });
  }

  #again(afterMs: number): void {
    const { agenda } = this.#world;
    if (agenda.now - (this.#attempt?.begun ?? 0) > ATTEMPT_MS) return this.#end();
    if (afterMs === 0) this.#look();
    else this.#later(afterMs, () => this.#look());
  }

  /** Its locks go with its lines. */
  #end(): void {
    this.#attempt = undefined;
    for (const line of this.#lines) if (line !== undefined && line.locked !== "no") line.close();
    this.#later(LOOK_EVERY_MS * between(this.#world.random, 0.5, 1.5), () => this.#look());
  }

  #viewOf(id: string): ServerView | undefined {
    const server = this.#world.servers.find((one) => one.id === id);
    return server && this.#views[server.node];
  }

  #later(delayMs: number, run: () => void): void {
    this.#world.agenda.after(delayMs, () => {
      if (this.#alive) run();
    });
  }
}
