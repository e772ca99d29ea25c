/** The servers of one history, and which of them were replaced or passed over. */

import { type Data, forked, Server } from "./server.ts";

const DAY_MS = 86_400_000;
/** A client that writes asks the other servers every 5 s, and tells its store. */
const NOTICED_MS = 8_000;

interface Failover {
  readonly old: Server;
  readonly promoted: Server;
  /** An operator chose between two primaries. Only the store tells of that. */
  readonly isCommanded: boolean;
  /** When the promoted server took its first write. */
  writtenAt: number | undefined;
}

/** A server runs as a primary while another one takes the application's writes. */
interface Passing {
  readonly passed: Server;
  readonly primary: Server;
  readonly since: number;
  seenAt: number;
  /** When the primary took a write that the clients know the other server to lack. */
  writtenAt: number | undefined;
}

export class Cluster {
  readonly servers: readonly Server[];
  /** The server of the application's last write. */
  lastWritten: Server;
  readonly #backup: Data;
  readonly #now: () => number;
  #failovers: Failover[] = [];
  #passings: Passing[] = [];
  /** The server of a command that the warm client has yet to follow. */
  #chosen: Server | undefined;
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
   * The primary for whose sake a client with a store must not use the server, if it knows what happened up to
   * `knownAt`. An operator's command ends that, and so does a new data directory for either server: the successor then
   * answers as a replica or as a backup, or the old server can be promoted anew.
   */
  barredFor(server: Server | undefined, knownAt: number = this.#now()): Server | undefined {
    return this.#failovers.find(({ old, writtenAt = Infinity }) =>
      old === server && writtenAt <= knownAt
    )?.promoted ?? this.#passedOverFor(server, knownAt);
  }

  /** The primary that took a write while the server ran beside it, unless a replica follows that server. */
  #passedOverFor(server: Server | undefined, knownAt: number): Server | undefined {
    if (this.servers.some(({ sender }) => sender !== undefined && sender === server)) return;
    return this.#passings.find(({ passed, writtenAt = Infinity }) =>
      passed === server && writtenAt <= knownAt
    )?.primary;
  }

  /** A write shows what the other primaries lack, once the clients have had the time to ask them. */
  #notePassings(primary: Server): void {
    const now = this.#now();
    if (primary === this.#chosen) this.#chosen = undefined;
    this.#passings = this.#passings.filter((one) =>
      one.passed !== primary &&
      (one.writtenAt !== undefined || (one.passed.isUp && now - one.seenAt < NOTICED_MS))
    );
    for (const passed of this.servers) {
      if (passed === primary || passed === this.#chosen || !passed.isUp || !passed.isPrimary) {
        continue;
      }
      const known = this.#passings.find((one) => one.passed === passed && one.primary === primary);
      if (known === undefined) {
        this.#passings.push({ passed, primary, since: now, seenAt: now, writtenAt: undefined });
        continue;
      }
      known.seenAt = now;
      if (now - known.since >= NOTICED_MS) known.writtenAt ??= now;
    }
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
    this.#notePassings(server);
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
    this.#chosen = promoted;
    if (old.data.system !== promoted.data.system) return;
    this.#failovers.push({ old, promoted, isCommanded: true, writtenAt: undefined });
  }

  /** It no longer counts as an old primary. */
  #reinstate(server: Server): void {
    this.#failovers = this.#failovers.filter(({ old }) => old !== server);
    this.#passings = this.#passings.filter(({ passed }) => passed !== server);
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
    this.#passings = this.#passings.filter((one) =>
      one.passed !== server && one.primary !== server
    );
    server.replace(data, upstream);
  }
}
