/** Scripted servers with a history: they replicate, fork, stop and freeze, and report that as PostgreSQL does. */

import type { RoleReport } from "../../../src/model/role-report.ts";
import type { EndpointOptions } from "../../../src/options/types.ts";
import { INSERT, type Node, type Platform } from "./platform.ts";

/** The WAL of a small transaction, and of a checkpoint. */
const [COMMIT_BYTES, CHECKPOINT_BYTES] = [200, 120];
/** The first change after a promotion logs a whole page. */
const PAGE_BYTES = 8_192;

export class Server {
  readonly node: Node;
  readonly #platform: Platform;
  readonly #all: Server[];
  #upstream: Server | undefined;
  /** For each transaction, the server that made it. */
  #log: Server[] = [];
  #position = 10_000;
  #checkpointPosition = 0;
  #changedRows = 0;
  #readOnlyAt: number | undefined;
  /** What a restart forgets. */
  #run: Node["facts"];
  #hasCrashed = false;
  #archivers = 0;

  /** Joins `all`, as a replica of the first. */
  constructor(platform: Platform, all: Server[]) {
    [this.#platform, this.#all, this.#upstream] = [platform, all, all[0]];
    this.#run = { startedAt: all.push(this) - 100 };
    this.node = platform.node(this.#upstream ? "replica" : "primary");
    this.node.generation = 1;
    this.node.report = () => this.#report();
    const { answer } = this.node;
    this.node.answer = (text, params) => {
      if (text === INSERT) this.write(1);
      return answer(text, params);
    };
  }

  get isUp(): boolean {
    return this.node.condition === "up";
  }

  write(count: number): void {
    if (!this.isUp || this.#upstream || this.#readOnlyAt !== undefined) return;
    this.#log = [...this.#log, ...Array<Server>(count).fill(this)];
    this.#position += count * COMMIT_BYTES + (this.#changedRows > 0 ? 0 : PAGE_BYTES);
    this.#changedRows += count;
    this.#replicate();
  }

  /** Autovacuum, or a heartbeat in another database. */
  housekeep(): void {
    const changedRows = this.#changedRows;
    this.write(150);
    this.#changedRows = changedRows;
  }

  /** Attaches a WAL receiver that no client lists. */
  archive(): void {
    this.#archivers++;
  }

  promote(): void {
    if (!this.isUp || !this.#upstream) return;
    this.#upstream = undefined;
    Object.assign(this.node, { role: "primary", generation: this.#timeline + 1 });
    const forkedAt = this.#position;
    Object.assign(this.#run, { forkedAt, replayedPosition: forkedAt, hasStreamed: true });
  }

  /** Points all replicas at it. */
  lead(): void {
    if (this.#upstream) return;
    for (const one of this.#all) one.#upstream &&= this;
    this.#replicate();
  }

  checkpoint(): void {
    if (!this.isUp || this.#upstream) return;
    this.#checkpointPosition = this.#position;
    this.#position += CHECKPOINT_BYTES;
    this.#replicate();
  }

  stop(): void {
    this.checkpoint();
    this.node.die();
  }

  crash(): void {
    this.#hasCrashed = true;
    this.node.die();
  }

  freeze(): void {
    if (this.isUp) this.node.condition = "silent";
  }

  /** Starts or thaws it. */
  resume(): void {
    if (this.node.condition === "refusing") {
      this.#run = { startedAt: this.#now };
      if (this.#hasCrashed) this.#run.replayedPosition = this.#position;
      this.#hasCrashed = false;
    }
    this.node.revive();
    this.#replicate();
  }

  toggleReadOnly(): void {
    this.#readOnlyAt = this.#readOnlyAt === undefined ? this.#now : undefined;
    this.node.facts.refusesWrites = this.#readOnlyAt !== undefined;
  }

  get #now(): number {
    return this.#platform.clock.now();
  }

  get #timeline(): number {
    return this.node.generation ?? 1;
  }

  /** The server that it streams from. */
  get #source(): Server | undefined {
    const from = this.#upstream;
    if (!this.isUp || !from?.isUp || from.#timeline < this.#timeline) return undefined;
    return this.#log.every((maker, i) => maker === from.#log[i]) ? from : undefined;
  }

  #replicate(): void {
    for (const one of this.#all) {
      const from = one.#source;
      if (from === undefined) continue;
      if (from.#log.length > one.#log.length) one.#run.replicatedAt = this.#now;
      [one.#log, one.#position, one.node.generation] = [from.#log, from.#position, from.#timeline];
    }
  }

  #report(): RoleReport {
    const common = {
      ...this.#run,
      system: "1",
      server: `${this.#all.indexOf(this)} ${this.#run.startedAt}`,
      transactions: 500 + this.#log.length,
      reportedAt: this.#now,
    };
    if (this.#upstream) return { ...common, role: "replica", receiving: !!this.#source };
    const isCounted = this.#run.replayedPosition === this.#run.forkedAt;
    return {
      ...common,
      role: "primary",
      generation: this.#timeline,
      position: this.#position,
      checkpointPosition: this.#checkpointPosition,
      followers: this.#archivers + this.#all.filter((one) => one.#source === this).length,
      ...(isCounted && { hasWritten: this.#changedRows > 0 }),
      ...(this.#readOnlyAt !== undefined &&
        { refusesWrites: true, readOnlyMs: this.#now - this.#readOnlyAt }),
    };
  }
}

/** A primary `a` and its replicas `b`, `c`. */
export function replicated(platform: Platform, count: number): {
  servers: [Server, Server, ...Server[]];
  endpoints: (isDeclared?: boolean) => EndpointOptions[];
} {
  const all: Server[] = [];
  const servers = Array.from({ length: count }, () => new Server(platform, all));
  const endpoints = (isDeclared = true) =>
    servers.map(({ node }, i) => ({
      id: "abc".charAt(i),
      connector: node,
      ...(isDeclared && { role: i === 0 ? "primary" as const : "replica" as const }),
    }));
  return { servers: servers as [Server, Server, ...Server[]], endpoints };
}
