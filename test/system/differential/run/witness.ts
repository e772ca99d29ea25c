/**
 * Who takes note of a run. The run over `pg` is recorded, and the run over holdfast is compared with that record.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../support/cluster/mod.ts";
import { allowanceFor } from "../judge/allowed.ts";
import {
  compareOutcomes,
  compareProperties,
  type Difference,
  type Point,
} from "../judge/compare.ts";
import type { Outcome } from "../judge/outcome.ts";
import type { Held } from "./operator.ts";
import type { PoolSubject } from "./pool-subject.ts";
import type { Servers } from "./servers.ts";
import type { Subject } from "./subject.ts";

export interface Witness {
  /** The runs have parted, and there is nothing more to compare. */
  readonly isOver: boolean;
  outcome(point: Point, outcome: Outcome): void;
  facts(point: Point, facts: object): void;
  /** Waits until what the last step began has happened: closed connections, released locks, notifications. */
  settle(point: Point): Promise<Held>;
  /** Waits until a statement that its caller has given up no longer runs. */
  abandoned(point: Point): Promise<void>;
}

function stateOf({ transactions, locks }: Held, { heard }: Subject): object {
  // Clients hear a notification in any order.
  return { transactions, locks, heard: heard.toSorted() };
}

export class Recorder implements Witness {
  readonly isOver = false;
  readonly outcomes: Map<string, Outcome> = new Map();
  readonly states: Map<string, object> = new Map();
  readonly #servers: Servers;
  readonly #subject: PoolSubject;

  constructor(servers: Servers, subject: PoolSubject) {
    this.#servers = servers;
    this.#subject = subject;
  }

  outcome({ path }: Point, outcome: Outcome): void {
    this.outcomes.set(path, outcome);
  }

  facts({ path }: Point, facts: object): void {
    this.states.set(path, facts);
  }

  /** The step that has not ended, if there is one. */
  get unfinished(): string | undefined {
    const found = [...this.states].find(([, facts]) => Reflect.get(facts, "hasEnded") === false);
    return found?.[0].split(" ")[0];
  }

  async settle(point: Point): Promise<Held> {
    const { operator, topology } = this.#servers;
    const { clients } = this.#subject;
    // An empty query changes nothing, and its answer comes after all that the server had to tell.
    await Promise.allSettled([...clients].map((client) => client.query("")));
    const held = await until(async () => {
      const now = await operator.held();
      const open = [...clients].filter((client) => client.getTransactionStatus() !== "I");
      return now.transactions === open.length &&
        (topology === "pooler" || topology === "neon" || now.sessions === clients.size) && now;
    }, { what: "the closed connections of pg to end", everyMs: 1 });
    this.facts(point, stateOf(held, this.#subject));
    return held;
  }

  /** `pg` lets the statement run on. The operator ends it, so that the rest of the program can be compared. */
  async abandoned(point: Point): Promise<void> {
    const { operator } = this.#servers;
    this.facts(point, { runsOn: (await operator.held()).waiters > 0 });
    await until(async () => {
      for (const wait of await operator.waits()) await operator.signal("terminate", wait);
      return (await operator.held()).waiters === 0;
    }, { what: "the abandoned statement of pg to end", everyMs: 1 });
  }
}

/** After these differences the databases are still equal. */
const HARMLESS = /^error\.|^(?:command|rowCount|fields|results|processID)$/;

export class Comparer implements Witness {
  isOver = false;
  /** Those that are not allowed. */
  readonly differences: Difference[] = [];
  /** The names of the allowed differences that occurred. */
  readonly allowed: Set<string> = new Set();
  readonly #record: Recorder;
  readonly #servers: Servers;
  readonly #subject: Subject;
  readonly #patienceMs: number;

  /** `patienceMs`: how long a state may differ from the recorded one. */
  constructor(record: Recorder, servers: Servers, subject: Subject, patienceMs: number) {
    this.#record = record;
    this.#servers = servers;
    this.#subject = subject;
    this.#patienceMs = patienceMs;
  }

  outcome(point: Point, outcome: Outcome): void {
    const expected = this.#record.outcomes.get(point.path) ?? { end: "not reached", answers: [] };
    // After an internal error of pgpool-II over `pg`, there is nothing to compare with.
    this.isOver ||= point.setting.topology === "pgpool" && expected.end === "XX000";
    this.#judge(point, compareOutcomes(expected, outcome));
  }

  facts(point: Point, facts: object): void {
    this.#judge(point, compareProperties(this.#record.states.get(point.path) ?? {}, facts));
  }

  settle(point: Point): Promise<Held> {
    const expected = this.#record.states.get(point.path) ?? {};
    return this.#await(point, (held) => compareProperties(expected, stateOf(held, this.#subject)));
  }

  async abandoned(point: Point): Promise<void> {
    await this.#await(point, ({ waiters }) => compareProperties({ waiters: 0 }, { waiters }));
    this.facts(point, { runsOn: false });
  }

  async #await(point: Point, compare: (held: Held) => Omit<Difference, "point">[]): Promise<Held> {
    const deadline = performance.now() + this.#patienceMs;
    for (;;) {
      const held = await this.#servers.operator.held();
      const found = compare(held);
      const isAllowed = found.every((each) => allowanceFor({ ...each, point }) !== undefined);
      if (this.isOver || isAllowed || performance.now() > deadline) {
        this.#judge(point, found);
        return held;
      }
      await sleep(1);
    }
  }

  #judge(point: Point, found: readonly Omit<Difference, "point">[]): void {
    if (this.isOver) return;
    for (const difference of found.map((each) => ({ ...each, point }))) {
      const allowance = allowanceFor(difference);
      if (allowance === undefined) this.differences.push(difference);
      else this.allowed.add(allowance.name);
      this.isOver ||= !HARMLESS.test(difference.aspect) && allowance?.goesOn !== true;
    }
  }
}
