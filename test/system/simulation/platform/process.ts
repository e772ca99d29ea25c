/** An application's process with default options: it probes as the real one does, and goes by the real rules. */

import type { Topology } from "../../../../src/model/topology.ts";
import type { Random } from "../../../../src/ports/runtime.ts";
import { undecidedBy } from "../../../../src/topology/rules/primary-claims.ts";
import type { PrimaryPolicy } from "../../../../src/topology/rules/primary-contest.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import { member } from "../../../src/model/member.ts";
import type { Cluster, Server } from "./cluster.ts";

const PROBE_EVERY_MS = 10_000;

export class Process {
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #policy: PrimaryPolicy;
  readonly #seesTimelines: boolean;
  readonly #dueAt = new Map<Server, number>();
  #topology: Topology;
  #now = 0;

  constructor(cluster: Cluster, random: Random, policy: PrimaryPolicy) {
    this.#cluster = cluster;
    this.#random = random;
    this.#policy = policy;
    this.#seesTimelines = random() < 0.3;
    const isDeclared = random() < 0.5;
    const members = cluster.servers.map((server) => {
      const role = server === cluster.lead ? "primary" : "replica";
      return member(server.id, { role: isDeclared ? role : "unknown" });
    });
    this.#topology = { epoch: 0, members };
  }

  /** The server that takes its writes; `undefined`: they wait. */
  get target(): Server | undefined {
    const { members } = this.#topology;
    return this.#cluster.servers.find(({ isUp, upstream }, n) =>
      isUp && upstream === undefined && members[n]?.role === "primary" &&
      members[n].said !== undefined && members[n].absence === undefined
    );
  }

  /** Makes the probes that are due: all of them, in any order, while writes wait. */
  probe(now: number): void {
    this.#now = now;
    const isWaiting = this.target === undefined;
    const due = this.#cluster.servers.filter((one) =>
      isWaiting || now >= (this.#dueAt.get(one) ?? 0)
    );
    while (due.length > 0) {
      for (const server of due.splice(Math.floor(this.#random() * due.length), 1)) {
        this.#ask(server);
        const rivals = undecidedBy(this.#topology, server.id);
        for (const rival of this.#cluster.servers) if (rivals.includes(rival.id)) this.#ask(rival);
      }
    }
  }

  /** An operator's command, and the probe that follows it. */
  choose(from: Server, to: Server): void {
    const event = { type: "assigned", from: from.id, to: to.id } as const;
    this.#topology = stepTopology(this.#topology, event, ++this.#now, this.#policy);
    this.#ask(to);
  }

  toString(): string {
    const { epoch, members } = this.#topology;
    return `epoch ${epoch}, ${members.map((m) => `${m.endpoint.id} ${m.role}`).join(", ")}`;
  }

  #ask(server: Server): void {
    const { id } = server;
    const event: TopologyEvent = server.isUp
      ? { type: "reported", id, report: this.#cluster.report(server, this.#seesTimelines) }
      : { type: "missed", id };
    this.#topology = stepTopology(this.#topology, event, ++this.#now, this.#policy);
    this.#dueAt.set(server, this.#now + PROBE_EVERY_MS * (0.9 + 0.2 * this.#random()));
  }
}
