/** One client in one incident: its own servers, its traffic, and the record of its calls. */

import { setTimeout as sleep } from "node:timers/promises";
import { isHoldfastError } from "../../../mod.ts";
import { type Cluster, type ClusterNode, startCluster } from "../../support/cluster/mod.ts";
import { type Client, type ClientName, CLIENTS } from "./clients.ts";
import { type Call, type Figures, recoveryMs, TOLERANCE_MS } from "./judge.ts";

/** Starts a call. `insert()` gives the text that writes this call's row. */
export type Work = (insert: () => string, index: number) => Promise<unknown>;

export class Run {
  readonly cluster: Cluster;
  readonly #name: ClientName;
  readonly #calls: Call[] = [];
  /** For each call that writes, how many rows it may have left. */
  readonly #allowedRows = new Map<number, readonly number[]>();
  #causeEndedAt = 0;

  constructor(name: ClientName, cluster: Cluster) {
    this.#name = name;
    this.cluster = cluster;
  }

  static async start(name: ClientName, replicas: number): Promise<Run> {
    const settings = { log_connections: "on", restart_after_crash: "on" };
    const cluster = await startCluster({ replicas, settings });
    await cluster.primary.query("create table orders (id int); create table products (id int)");
    await cluster.waitCaughtUp();
    return new Run(name, cluster);
  }

  connect(urls: readonly string[] = this.cluster.nodes.map((node) => node.url())): Client {
    return CLIENTS[this.#name](urls);
  }

  /** Makes and records one call. Never rejects. */
  async call(work: Work, usualMs = 0, index = 0): Promise<void> {
    const call: Call = { startedAt: performance.now(), usualMs, tookMs: 0, outcome: "pending" };
    const id = this.#calls.push(call);
    const rows = this.#allowedRows;
    const insert = (): string => {
      rows.set(id, [0, 1]);
      return `insert into orders select ${id}`;
    };
    try {
      await work(insert, index);
      call.outcome = "succeeded";
    } catch (error) {
      call.outcome = rows.has(id) && mayHaveRun(error) ? "ambiguous" : "failed";
    }
    call.tookMs = performance.now() - call.startedAt;
    if (!rows.has(id) || call.outcome === "ambiguous") return;
    rows.set(id, [call.outcome === "succeeded" ? 1 : 0]);
  }

  /** Starts calls at a fixed rate, whether or not earlier ones have ended, as users do. */
  async traffic(perSecond: number, seconds: number, work: Work, usualMs = 0): Promise<void> {
    const startedAt = performance.now();
    for (let index = 0; index < perSecond * seconds; index++) {
      void this.call(work, usualMs, index);
      await sleep(Math.max(0, startedAt + 1_000 * (index + 1) / perSecond - performance.now()));
    }
  }

  /** The time to recover counts from here. */
  causeEnded(): void {
    this.#causeEndedAt = performance.now();
  }

  /** Ends the run as soon as its last call is late. */
  async figures(): Promise<Figures> {
    await sleep((this.#calls.at(-1)?.usualMs ?? 0) + TOLERANCE_MS);
    const { nodes, primary, user } = this.cluster;
    const login = new RegExp(`connection authorized: user=${user}|too many clients already`, "g");
    const calls = this.#calls;
    return {
      calls: calls.length,
      succeeded: calls.filter(({ outcome }) => outcome === "succeeded").length,
      ambiguous: calls.filter(({ outcome }) => outcome === "ambiguous").length,
      logins: nodes.reduce((sum, node) => sum + logged(node, login), 0),
      recoveryMs: recoveryMs(calls, this.#causeEndedAt),
      primaryCrashes: logged(primary, /was terminated by signal/g),
      wrongWrites: await this.#wrongWrites(),
    };
  }

  async #wrongWrites(): Promise<number> {
    const expected = [...this.#allowedRows];
    const rows = await this.cluster.primary.query<{ id: number; count: number }>(
      "select id, count(*)::int from orders group by id",
    );
    const counts = new Map(rows.map(({ id, count }) => [id, count]));
    return expected.filter(([id, allowed]) => !allowed.includes(counts.get(id) ?? 0)).length;
  }
}

/** With `pg`, only an answer of the server shows that a write did not run. */
function mayHaveRun(error: unknown): boolean {
  return isHoldfastError(error) ? error.executed !== "no" : !("severity" in Object(error));
}

function logged(node: ClusterNode, pattern: RegExp): number {
  return node.tail(Infinity).match(pattern)?.length ?? 0;
}
