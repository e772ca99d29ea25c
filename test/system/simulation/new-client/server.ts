/** A PostgreSQL server: its data, its replication and its housekeeping. */

/** The WAL of a small transaction, of a checkpoint, and of a page's first change after a checkpoint. */
const BYTES = { commit: 200, checkpoint: 120, page: 8_192 };

/** A part of the WAL that one server wrote. Two branches can have the same timeline ID. */
interface Branch {
  readonly timeline: number;
  readonly from: number;
}

/** What replication and backups copy. */
export interface Data {
  readonly system: string;
  readonly branch: Branch;
  readonly ancestors: readonly Branch[];
  readonly position: number;
  readonly transactions: number;
  readonly committedAt: number;
  readonly checkpoint: {
    readonly position: number;
    readonly timeline: number;
    readonly at: number;
  };
}

/** What a restart forgets. */
interface Run {
  readonly startedAt: number;
  replayedPosition?: number;
  receivedPosition?: number;
  replicatedAt?: number;
}

/** A server that is `partitioned` (packets are dropped) or `rejecting` goes on running, out of everybody's reach. */
export type State = "up" | "stopped" | "crashed" | "frozen" | "partitioned" | "rejecting";

/** Continues `data` in a new branch. */
export function forked(data: Data, timeline: number): Data {
  const ancestors = [...data.ancestors, data.branch];
  return { ...data, ancestors, branch: { timeline, from: data.position } };
}

function isPrefix(own: Data, other: Data): boolean {
  const branches = [...other.ancestors, other.branch];
  const index = branches.indexOf(own.branch);
  const end = branches[index + 1]?.from ?? other.position;
  return own.system === other.system && index >= 0 && own.position <= end;
}

export class Server {
  readonly id: string;
  data: Data;
  run: Run;
  state: State = "up";
  /** When it last went out of reach. */
  lostAt = 0;
  /** `undefined` on a primary. */
  upstream: Server | undefined;
  isReplicationBroken = false;
  /** A standby or an archiver that no client lists. */
  hasUnlistedReceiver = false;
  /** A job commits in another database, once a second. */
  hasHeartbeat = false;
  /** By the statistics, which a crash resets. Only the application's writes count. */
  hasWritten = false;
  onStateChange: (() => void) | undefined;
  readonly #now: () => number;

  constructor(id: string, data: Data, now: () => number, startedAt: number) {
    this.id = id;
    this.data = data;
    this.#now = now;
    this.run = { startedAt };
  }

  get isUp(): boolean {
    return this.state === "up";
  }

  get isPrimary(): boolean {
    return this.upstream === undefined;
  }

  get canCommit(): boolean {
    return this.isPrimary && ["up", "partitioned", "rejecting"].includes(this.state);
  }

  /** The server from which it receives WAL at present. */
  get sender(): Server | undefined {
    const { upstream } = this;
    if (!this.isUp || this.isReplicationBroken || !upstream?.isUp) return undefined;
    return isPrefix(this.data, upstream.data) ? upstream : undefined;
  }

  commit(count: number, pages = 0): void {
    const { position, transactions, checkpoint, branch } = this.data;
    const isFirst = position === branch.from || position === checkpoint.position + BYTES.checkpoint;
    this.data = {
      ...this.data,
      position: position + count * BYTES.commit + (pages + Number(isFirst)) * BYTES.page,
      transactions: transactions + count,
      committedAt: this.#now(),
    };
  }

  checkpoint(): void {
    if (!this.canCommit) return;
    const { position, branch: { timeline } } = this.data;
    const checkpoint = { position, timeline, at: this.#now() };
    this.data = { ...this.data, checkpoint, position: position + BYTES.checkpoint };
  }

  replay(): void {
    const data = this.sender?.data;
    if (data === undefined) return;
    if (data.transactions > this.data.transactions) this.run.replicatedAt = data.committedAt;
    this.run.receivedPosition = data.position;
    this.run.replayedPosition = data.position;
    this.data = data;
  }

  promote(): void {
    this.upstream = undefined;
    this.data = forked(this.data, this.data.branch.timeline + 1);
  }

  enter(state: State): void {
    if (this.isUp) this.lostAt = this.#now();
    this.state = state;
    this.onStateChange?.();
  }

  /** Ends its fault. A primary's crash recovery ends with a checkpoint. */
  resume(): void {
    const { state, data } = this;
    this.enter("up");
    if (state !== "crashed" && state !== "stopped") return;
    // No two servers start in the same microsecond.
    this.run = { startedAt: Math.floor(this.#now()) - 1 + this.run.startedAt % 1 };
    if (state === "crashed" || !this.isPrimary) this.run.replayedPosition = data.position;
    if (!this.isPrimary && data.position > data.checkpoint.position + BYTES.checkpoint) {
      this.run.replicatedAt = data.committedAt;
    }
    if (state === "crashed") {
      this.hasWritten = false;
      this.checkpoint();
    }
  }

  /** Restarts it on another data directory. */
  replace(data: Data, upstream?: Server): void {
    this.enter("stopped");
    this.data = data;
    this.upstream = upstream;
    this.hasWritten = false;
    this.isReplicationBroken = false;
    this.resume();
  }
}
