/** The servers of one history, and which of them a failover has replaced. */

import { type Data, forked, Server } from "./server.ts";

const DAY_MS = 86_400_000;
/** How long a replaced primary stays barred while its successor is absent. */
export const BAR_MS = 600_000;

interface Failover {
  readonly old: Server;
  readonly promoted: Server;
  /** An operator chose between two primaries. Only the store tells of that. */
  readonly isCommanded: boolean;
  /** When the promoted server took its first write. */
  writtenAt: number | undefined;
}

export class Cluster {
  readonly servers: readonly Server[];
  /** The server of the application's last write. */
  lastWritten: Server;
  readonly #backup: Data;
  readonly #now: () => number;
  #failovers: Failover[] = [];
  #systems = 1;

  constructor(count: number, now: () => number) {
    this.#now = now;
    const yesterday = now() - DAY_MS;
    this.#backup = {
      system: "1",
      branch: { timeline: 1, from: 0 },
      ancestors: [],
      position: 50_000_000,
      transactions: 10_000,
      committedAt: yesterday,
      checkpoint: { position: 49_000_000, timeline: 1, at: yesterday },
    };
    const start = (n: number): Server => new Server(`db${n}`, this.#backup, now, yesterday + n / 8);
    const primary = start(1);
    const replicas = Array.from({ length: count - 1 }, (_, i) => start(i + 2));
    for (const replica of replicas) replica.upstream = primary;
    this.servers = [primary, ...replicas];
    this.lastWritten = primary;
    this.write(primary, 2_000);
  }

  find(id: string): Server | undefined {
    return this.servers.find((server) => server.id === id);
  }

  /** Another primary that can be reached: by preference the one that the application uses. */
  primaryBeside(server: Server): Server | undefined {
    return [this.lastWritten, ...this.servers].find((one) =>
      one !== server && one.isUp && one.isPrimary
    );
  }

  /** Whether the server that was promoted in its place has taken writes, and can be reached. */
  isReplaced(server: Server): boolean {
    return this.#failovers.some(({ old, promoted, isCommanded, writtenAt }) =>
      old === server && !isCommanded && writtenAt !== undefined && promoted.isUp
    );
  }

  /**
   * The successor for whose sake a client with a store must not use the server, if it knows what happened up to
   * `knownAt`. An operator's command ends that, and so does a new data directory for either server: the successor then
   * answers as a replica or as a backup, or the old server can be promoted anew.
   */
  barredFor(server: Server | undefined, knownAt: number = this.#now()): Server | undefined {
    return this.#failovers.find(({ old, promoted, writtenAt = Infinity }) =>
      old === server && writtenAt <= knownAt &&
      (promoted.isUp || this.#now() - promoted.lostAt < BAR_MS)
    )?.promoted;
  }

  /** The primary from which an operator can take the role for this server. */
  rivalOf(server: Server): Server | undefined {
    return this.primaryBeside(server) ?? this.barredFor(server);
  }

  /** The application's writes. */
  write(server: Server, count: number): void {
    server.commit(count);
    server.hasWritten = true;
    this.lastWritten = server;
    // An old primary that was rightly written to is the primary again.
    if (this.barredFor(server) === undefined) this.#reinstate(server);
    for (const one of this.#failovers) if (one.promoted === server) one.writtenAt ??= this.#now();
    this.replicate();
  }

  heartbeat(): void {
    for (const one of this.servers) if (one.hasHeartbeat && one.canCommit) one.commit(1);
    this.replicate();
  }

  replicate(): void {
    // The second pass reaches a cascading replica.
    for (const server of [...this.servers, ...this.servers]) server.replay();
  }

  promote(promoted: Server): void {
    const old = this.lastWritten;
    if (!old.isUp && old.isPrimary && old.data.system === promoted.data.system) {
      this.#failovers.push({ old, promoted, isCommanded: false, writtenAt: undefined });
    }
    promoted.promote();
  }

  /** An operator's command has given it the role. */
  choose(promoted: Server, old: Server): void {
    this.#reinstate(promoted);
    if (old.data.system !== promoted.data.system) return;
    this.#failovers.push({ old, promoted, isCommanded: true, writtenAt: undefined });
  }

  /** It no longer counts as an old primary. */
  #reinstate(server: Server): void {
    this.#failovers = this.#failovers.filter(({ old }) => old !== server);
  }

  /** `pg_rewind`, or a new base backup. */
  rewind(server: Server, primary: Server): void {
    primary.checkpoint();
    this.#replace(server, primary.data, primary);
  }

  /** Yesterday's snapshot, on the first timeline. */
  restore(server: Server): void {
    this.#replace(server, forked(this.#backup, 1));
    server.checkpoint();
  }

  /** `pg_upgrade` keeps the transaction IDs and the WAL position, in a new cluster on the first timeline. */
  upgrade(server: Server): void {
    this.#systems++;
    this.#replace(server, { ...forked(server.data, 1), system: String(this.#systems) });
    server.commit(20, 2_000);
    server.checkpoint();
  }

  #replace(server: Server, data: Data, upstream?: Server): void {
    this.#failovers = this.#failovers.filter((one) =>
      one.old !== server && one.promoted !== server
    );
    server.replace(data, upstream);
  }
}
