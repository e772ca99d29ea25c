/** Servers with asynchronous replication, and what a platform or an operator does to them. */

import type { RoleReport } from "../../../../src/model/role-report.ts";

/** A transaction's bytes. */
const BYTES = 100;

export interface Server {
  readonly id: string;
  isUp: boolean;
  /** Rises with each start. */
  run: number;
  system: number;
  timeline: number;
  transactions: number;
  /** When the last transaction that it replicated was made. */
  replicatedAt: number | undefined;
  forkedAt: number | undefined;
  /** It has received changes since its start. */
  hasStreamed?: boolean;
  /** The server that it follows; `undefined`: it is a primary. */
  upstream: Server | undefined;
  /** Its replication is stuck. */
  isCutOff: boolean;
}

export class Cluster {
  readonly servers: readonly Server[];
  /** The primary by the platform's will. */
  lead: Server;

  constructor(count: number) {
    const make = (n: number, upstream: Server | undefined): Server => ({
      id: `s${n}`,
      isUp: true,
      run: 0,
      system: 1,
      timeline: 1,
      transactions: 100_000,
      replicatedAt: undefined,
      forkedAt: undefined,
      upstream,
      isCutOff: false,
    });
    const lead = make(0, undefined);
    this.lead = lead;
    this.servers = [lead, ...Array.from({ length: count - 1 }, (_, n) => make(n + 1, lead))];
  }

  get others(): readonly Server[] {
    return this.servers.filter((one) => one !== this.lead);
  }

  /** Applications write to the platform's primary, and its replicas receive that. */
  advance(now: number, transactions: number): void {
    if (this.lead.isUp) this.lead.transactions += transactions;
    for (const one of this.servers) {
      const { upstream } = one;
      if (upstream === undefined || !receives(one)) continue;
      if (upstream.transactions > one.transactions) one.replicatedAt = now;
      one.transactions = upstream.transactions;
      one.hasStreamed = true;
      one.timeline = upstream.timeline;
    }
  }

  promote(server: Server): void {
    server.upstream = undefined;
    server.timeline++;
    server.forkedAt = server.transactions * BYTES;
  }

  start(server: Server): void {
    server.isUp = true;
    server.run++;
    server.hasStreamed = false;
    server.forkedAt = undefined;
    server.replicatedAt = undefined;
  }

  /** Makes a server a replica of the primary, from a new base backup. */
  rebuild(server: Server): void {
    const { system, timeline, transactions } = this.lead;
    Object.assign(server, { system, timeline, transactions, upstream: this.lead, isCutOff: false });
    this.start(server);
  }

  /** `seesTimelines`: the role may read `pg_stat_wal_receiver`. */
  report(server: Server, seesTimelines: boolean): RoleReport {
    const { id, run, system, timeline, transactions, replicatedAt, forkedAt } = server;
    const common = {
      server: `${id}.${run}`,
      system: String(system),
      transactions,
      ...(replicatedAt === undefined ? {} : { replicatedAt }),
    };
    if (server.upstream !== undefined) {
      const told = seesTimelines ? { timeline } : {};
      return { ...common, ...told, role: "replica", receiving: receives(server) };
    }
    return {
      ...common,
      ...(forkedAt === undefined ? {} : { forkedAt }),
      role: "primary",
      hasStreamed: server.hasStreamed === true,
      generation: timeline,
      position: transactions * BYTES,
      followers: this.servers.filter((one) => one.upstream === server && receives(one)).length,
    };
  }
}

function receives({ isUp, isCutOff, upstream, system, timeline, transactions }: Server): boolean {
  return isUp && !isCutOff && upstream?.isUp === true && upstream.system === system &&
    upstream.timeline >= timeline && upstream.transactions >= transactions &&
    (upstream.timeline === timeline || transactions * BYTES <= (upstream.forkedAt ?? 0));
}
