/**
 * A PostgreSQL server as far as a failover goes: its changes, whom it follows, who must confirm its commits, who
 * holds its lock. What is durable outlives a crash.
 */

import { FENCED, type ServerView } from "../../../../src/model/server-view.ts";
import { append, BEGINNING, contains, type Entry, fork } from "./log.ts";
import { Stream } from "./stream.ts";
import { between, serverAt, type World } from "./world.ts";

export const SYSTEM = "7000";
/** More commits than these do not wait at once. */
const MOST_WAITING = 25;
/** How long until a standby tries again to reach whom it follows (wal_retrieve_retry_interval). */
const RETRY_MS = 9;

/** The server's end of a connection. */
export interface Session {
  open: boolean;
}

export class Server {
  readonly id: string;
  readonly node: number;
  readonly #world: World;

  running = true;
  frozen = false;
  /** Rises with each crash. */
  life = 0;
  role: "primary" | "replica";
  tip: Entry = BEGINNING;
  upstream = "";
  count = 0;
  names: readonly string[] = [];
  refusesWrites = false;
  /** Promoted by hand: what it acknowledges counts for nobody until others follow it. */
  stray = false;

  #lockedBy: Session | undefined;
  #sessions: Session[] = [];
  #inbox: (() => void)[] = [];
  receiver: Stream | undefined;
  #senders: Stream[] = [];
  #waiting: {
    readonly entry: Entry;
    readonly acknowledged: ((entry: Entry) => void) | undefined;
  }[] = [];
  #replicated: number | undefined;
  #rising = false;
  #seeking = false;

  constructor(world: World, node: number, role: "primary" | "replica") {
    this.#world = world;
    this.node = node;
    this.id = `s${node}`;
    this.role = role;
  }

  get address(): string {
    return `${this.id}:5432`;
  }

  /** Now, or as soon as it is thawed; never, if it has crashed by then. */
  when(run: () => void): void {
    if (!this.running) return;
    if (this.frozen) this.#inbox.push(run);
    else run();
  }

  view(): ServerView {
    const position = BigInt(this.tip.position);
    const { forkedAt } = this.tip;
    return {
      role: this.role,
      system: SYSTEM,
      timeline: this.tip.timeline,
      position,
      forkedAt: forkedAt === undefined ? undefined : BigInt(forkedAt),
      replayed: position,
      receiving: this.receiver !== undefined,
      upstream: this.role === "primary" ? "" : this.upstream,
      name: this.id,
      standbys: this.#senders.map(({ to }) => to.id),
      synchronous: this.count,
      synchronousNames: this.names,
      refusesWrites: this.refusesWrites,
      writers: this.#waiting.length,
    };
  }

  toString(): string {
    const { id, role, tip, count, names, running, frozen, refusesWrites, receiver, upstream } =
      this;
    const how = `${running ? "" : " down"}${frozen ? " frozen" : ""}${
      refusesWrites ? " refusing" : ""
    }`;
    return role === "primary"
      ? `${id}${how} primary ${tip.timeline}/${tip.position} any ${count} of ${names.join(",")}`
      : `${id}${how} replica ${tip.timeline}/${tip.position} of ${upstream}, from ${receiver?.from.id}`;
  }

  /** How many commits have ended: one that waits for a standby has not. */
  get committed(): number {
    return (this.#waiting[0]?.entry.before ?? this.tip).commits;
  }

  /** When the newest commit was made that is not its own; forgotten when it starts as a primary. */
  get replicated(): number | undefined {
    return this.role === "replica" ? this.tip.at : this.#replicated;
  }

  /** A client's commit. `late`: of a transaction that was open before writes were refused. */
  write(late: boolean, acknowledged?: (entry: Entry) => void): void {
    if (!this.running || this.frozen || this.role !== "primary") return;
    if ((this.refusesWrites && !late) || this.#waiting.length >= MOST_WAITING) return;
    this.tip = append(this.tip, this.#world.agenda.now);
    this.#waiting.push({ entry: this.tip, acknowledged });
    this.#pump();
    this.release();
  }

  /** Acknowledges what enough have confirmed. */
  release(): void {
    for (;;) {
      const [first] = this.#waiting;
      if (first === undefined || this.#confirmations(first.entry) < this.count) return;
      this.#waiting.shift();
      if (!this.stray) this.#world.watch.acknowledge(this, first.entry);
      first.acknowledged?.(first.entry);
    }
  }

  #confirmations({ position }: Entry): number {
    return this.#senders.filter(({ to, confirmed }) =>
      confirmed >= position && (this.names.includes(to.id) || this.names.includes("*"))
    ).length;
  }

  // What a coordinator asks.

  welcome(session: Session): void {
    this.#sessions.push(session);
  }

  lock(session: Session): boolean {
    this.#lockedBy ??= session;
    return this.#lockedBy === session;
  }

  leave(session: Session): void {
    session.open = false;
    this.#sessions = this.#sessions.filter((other) => other !== session);
    if (this.#lockedBy === session) this.#lockedBy = undefined;
  }

  endSessions(): void {
    for (const session of this.#sessions) this.leave(session);
  }

  follow(upstream: string): void {
    if (this.role !== "replica" || this.upstream === upstream) return;
    this.upstream = upstream;
    const { receiver } = this;
    // Whom it receives from learns of it, and so does it, a moment later.
    if (receiver !== undefined) {
      this.#world.agenda.after(between(this.#world.random, 0.1, 3), () => receiver.end());
    }
    this.seek(0);
  }

  synchronise(count: number, names: readonly string[]): void {
    this.count = count;
    this.names = names;
    this.release();
  }

  promote(): void {
    if (this.role !== "replica" || this.#rising) return;
    this.#rising = true;
    this.receiver?.end();
    const { life } = this;
    const { random, agenda, watch, tell } = this.#world;
    const takes = random() < 0.1 ? between(random, 5, 150) : between(random, 0.5, 5);
    agenda.after(takes, () =>
      this.when(() => {
        if (this.life !== life) return;
        const timeline = this.tip.timeline + 1;
        tell?.(`${this.id} is the primary of timeline ${timeline}, with ${this.tip.position}`);
        watch.promote(this, timeline);
        this.#rising = false;
        this.#replicated = this.tip.at;
        this.role = "primary";
        this.tip = fork(this.tip, timeline);
        this.#pump();
      }));
  }

  // What befalls it.

  /** Somebody starts it with what it had then, and promotes it by hand. */
  restore(tip: Entry): void {
    this.crash();
    this.running = true;
    this.stray = true;
    this.role = "primary";
    this.#replicated = tip.at;
    this.tip = fork(tip, tip.timeline + 1);
    this.names = this.#world.servers.filter((one) => one !== this).map(({ id }) => id);
  }

  crash(): void {
    this.running = false;
    this.frozen = false;
    this.life++;
    this.endSessions();
    this.#inbox = [];
    this.#waiting = [];
    this.#rising = false;
    this.#replicated = undefined;
    this.receiver?.end();
    for (const sender of this.#senders) sender.end();
  }

  /** As what it was, or as a standby of another one. */
  start(standbyOf?: string): void {
    if (standbyOf !== undefined) {
      this.stray = false;
      this.role = "replica";
      this.upstream = standbyOf;
    }
    this.running = true;
    this.seek(0);
  }

  thaw(): void {
    if (!this.frozen) return;
    this.frozen = false;
    const inbox = this.#inbox;
    this.#inbox = [];
    for (const run of inbox) this.when(run);
    this.#pump();
    this.seek(0);
  }

  // Replication.

  receive(tip: Entry): void {
    this.tip = tip;
    this.#pump();
  }

  lose(stream: Stream): void {
    if (this.receiver === stream) {
      this.receiver = undefined;
      this.seek(between(this.#world.random, 0.5, RETRY_MS));
    } else this.#senders = this.#senders.filter((other) => other !== stream);
  }

  /** Tries to reach whom it follows, again and again. */
  seek(afterMs: number): void {
    if (this.#seeking) return;
    this.#seeking = true;
    this.#world.agenda.after(afterMs + between(this.#world.random, 0.3, 2), () => {
      this.#seeking = false;
      if (!this.#seeks()) return;
      const upstream = serverAt(this.#world, this.upstream);
      if (upstream !== undefined && this.#canReceiveFrom(upstream)) {
        if (upstream.stray) this.#world.watch.adopt(upstream);
        this.receiver = new Stream(this.#world, upstream, this);
        upstream.#senders.push(this.receiver);
        this.receiver.pump();
      } else this.seek(RETRY_MS);
    });
  }

  #seeks(): boolean {
    return this.running && !this.frozen && !this.#rising && this.role === "replica" &&
      this.receiver === undefined && this.upstream !== FENCED && this.upstream !== "";
  }

  #canReceiveFrom(upstream: Server): boolean {
    return upstream.running && !upstream.frozen && upstream !== this &&
      this.#world.network.reaches(this.node, upstream.node) && contains(upstream.tip, this.tip);
  }

  #pump(): void {
    for (const sender of this.#senders) sender.pump();
  }
}
