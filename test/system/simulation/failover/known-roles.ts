/** What a process believes of the servers' roles: what the real rules make of their words. */

import type { ServerView } from "../../../../src/model/server-view.ts";
import { generationOf, type Member, type Topology } from "../../../../src/model/topology.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import { undecidedBy } from "../../../../src/topology/rules/primary-claims.ts";
import { UNDERWAY_MS } from "../../../../src/topology/rules/primary-contest.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import {
  positionAt,
  type PositionHistory,
  withPosition,
} from "../../../../src/time/position-history.ts";
import { member } from "../../../src/model/member.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** Servers here do in a millisecond what takes a tenth of a second elsewhere. */
const SLOWER = 100;
/** A commit's bytes. */
const BYTES = 100;

/** holdfast itself fails over here; `../platform/` plays the default. */
const POLICY = { failover: "automatic", onHistoryChange: "follow" } as const;

/** A server's whole word. */
export interface Told {
  readonly view: ServerView;
  /** Commits that have ended. */
  readonly commits: number;
  /** When the last one was made that it got from another server; `undefined`: none since it was started. */
  readonly replicated: number | undefined;
}

export function tell(server: Server): Told {
  return { view: server.view(), commits: server.committed, replicated: server.replicated };
}

export class KnownRoles {
  readonly #world: World;
  /** Whether it may see what replicas receive (`pg_monitor`). */
  readonly #isTold: boolean;
  #topology: Topology;
  readonly #trails = new Map<string, PositionHistory>();
  readonly #heardAt = new Map<string, number>();

  constructor(world: World, isTold: boolean) {
    this.#world = world;
    this.#isTold = isTold;
    const members = world.servers.map(({ id }, i) =>
      member(id, { role: i === 0 ? "primary" : "replica" })
    );
    this.#topology = { epoch: 0, members };
  }

  get primary(): Member | undefined {
    return this.#topology.members.find(({ role }) => role === "primary");
  }

  get epoch(): number {
    return generationOf(this.#topology);
  }

  toString(): string {
    const roles = this.#topology.members.map(({ endpoint, role }) => `${endpoint.id} ${role}`);
    return `epoch ${this.epoch}, ${roles.join(", ")}`;
  }

  /** Answers whom to ask before it can be told whether that one is the primary. */
  hear({ id }: Server, told: Told): readonly Server[] {
    const report = this.#reportOf(told);
    const now = this.#now();
    const before = this.#topology.members.find(({ endpoint }) => endpoint.id === id);
    const isNew = report.role === "replica" || report.generation !== before?.generation;
    const trail = isNew ? [] : this.#trails.get(id) ?? [];
    this.#trails.set(id, withPosition(trail, report.position ?? 0, now));
    this.#heardAt.set(id, now);
    this.#believe({ type: "reported", id, report });
    const undecided = undecidedBy(this.#topology, id);
    return this.#world.servers.filter((one) => undecided.includes(one.id));
  }

  /** It has told where it stands, after a write of this process there. */
  place({ id }: Server, position: number): void {
    const now = this.#now();
    this.#trails.set(id, withPosition(this.#trails.get(id) ?? [], position * BYTES, now));
    this.#heardAt.set(id, now);
  }

  miss({ id }: Server): void {
    const heardAt = this.#heardAt.get(id) ?? 0;
    const position = positionAt(this.#trails.get(id) ?? [], heardAt - UNDERWAY_MS);
    this.#believe({ type: "missed", id, position });
  }

  /** A failover that it carried out itself has made that one the primary. */
  appoint(from: string, to: string): void {
    this.#believe({ type: "assigned", from, to });
  }

  #believe(event: TopologyEvent): void {
    this.#topology = stepTopology(this.#topology, event, this.#now(), POLICY);
  }

  #reportOf({ view, commits, replicated }: Told): RoleReport {
    const { role, timeline = 0, system = "", receiving, forkedAt } = view;
    const common = {
      role,
      system,
      transactions: commits,
      ...(replicated === undefined ? {} : { replicatedAt: replicated * SLOWER }),
    };
    if (role === "replica") {
      return { ...common, receiving, ...(this.#isTold ? { timeline } : {}) };
    }
    return {
      ...common,
      generation: timeline,
      followers: view.standbys.length,
      position: Number(view.position) * BYTES,
      refusesWrites: view.refusesWrites,
      // It takes a superuser to ask for that after a restart.
      ...(forkedAt === undefined || replicated === undefined
        ? {}
        : { forkedAt: Number(forkedAt) * BYTES }),
    };
  }

  #now(): number {
    return this.#world.agenda.now * SLOWER;
  }
}
