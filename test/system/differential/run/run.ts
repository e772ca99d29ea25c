/**
 * Runs the steps of a program over one subject.
 *
 * @module
 */

import { type Event, needsSession, type PastCall, type Point } from "../judge/compare.ts";
import type { Ledger } from "../judge/ledger.ts";
import { failed, type Outcome, succeeded, THROWN } from "../judge/outcome.ts";
import {
  has,
  MARK,
  type Obstacle,
  type Program,
  type Query,
  type Setting,
  type Slot,
  type Statement,
  type Step,
  type Work,
} from "../program.ts";
import { bind, type Bound } from "./bind.ts";
import { LockWaits } from "./lock-waits.ts";
import type { Operator } from "./operator.ts";
import type { Answer, Client, Queryable, Subject, Transaction } from "./subject.ts";
import type { Witness } from "./witness.ts";
import { commented } from "../../../support/comments.ts";

/** After so many quick runs, holdfast pipelines a read. */
export const WARM_UP = 20;
/** Long enough for holdfast to send the reads behind it again. */
export const SLOW_SECONDS = 0.04;

export interface Scene {
  readonly setting: Setting;
  readonly program: Program;
  readonly subject: Subject;
  readonly operator: Operator;
  readonly witness: Witness;
  readonly ledger: Ledger;
}

/** Where statements are sent. */
interface Target {
  readonly place: Point["place"];
  readonly history: Event[];
  overlaps?: boolean;
  readonly client?: Client;
  readonly destroy?: () => Promise<void>;
}

/** One call, with what is needed to judge it. */
interface Call {
  readonly path: string;
  readonly statements: readonly Statement[];
  readonly send: (bound: readonly Bound[]) => Promise<Answer[]>;
  readonly obstacle?: Obstacle | undefined;
  readonly pause?: number;
  /** Gets the marks of its writes if it succeeds. */
  readonly written?: number[];
}

export class Run {
  readonly #scene: Scene;
  readonly #waits: LockWaits;
  readonly #history: Event[] = [];
  readonly #clients = new Map<Slot, Target & { readonly client: Client }>();
  #earlier: readonly PastCall[] = [];
  #held = { transactions: 0, blocksReads: false };

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#waits = new LockWaits(scene.operator);
  }

  /** Runs all steps, or until there is nothing more to compare. */
  async play(): Promise<void> {
    const { program: { steps }, witness } = this.#scene;
    for (const [i, step] of steps.entries()) {
      const hasEnded = await this.#waits.during(this.#step(step, `${i}`));
      witness.facts(this.point(`${i} ended`), { hasEnded });
      if (!hasEnded) return;
      // What follows a release follows it at once, as in an application.
      const isRelease = step.kind === "release" && !step.destroys && step.unawaited.length === 0;
      const next = steps[i + 1];
      const isFollowed = isRelease && next?.kind === "query" && next.obstacle === undefined;
      if (!isFollowed || this.#history.includes("disconnect")) {
        this.#held = await witness.settle(this.point(`${i} after`));
      }
      if (witness.isOver) return;
    }
  }

  point(path: string, target?: Target, statements: readonly Statement[] = []): Point {
    const { setting, program } = this.#scene;
    return {
      setting,
      program,
      path,
      statements,
      place: target?.place ?? "between steps",
      earlier: this.#earlier,
      blocksReads: this.#held.blocksReads,
      ownHistory: [...target?.history ?? []],
      overlaps: target?.overlaps === true,
      followsOpenRelease: this.#history.includes("released in a transaction"),
    };
  }

  async #step(step: Step, path: string): Promise<void> {
    const { subject, operator, witness } = this.#scene;
    switch (step.kind) {
      case "query": {
        const own = step.client === undefined ? undefined : await this.#client(step.client);
        await this.#query(
          step,
          path,
          own?.client ?? subject,
          own ?? { place: "call", history: [] },
        );
        return;
      }
      case "release":
        return await this.#release(step, path);
      case "transaction": {
        const target: Target = { place: "transaction", history: [] };
        const written: number[] = [];
        const outcome = await outcomeOf(() =>
          subject.transaction(
            (tx) => this.#work(step.work, path, tx, target, written),
            step.options,
          )
        );
        return this.#ended(path, target, outcome, written, true);
      }
      case "batch": {
        const send = (bound: readonly Bound[]) => subject.batch(bound, step.options);
        await this.#repeat({ place: "batch", history: [] }, { ...step, path, send }, step.times);
        return;
      }
      case "burst":
        return await this.#burst(step, path);
      case "session":
        // The pool may hand out a client in a transaction of the program's own, which has other settings.
        if (this.#held.transactions > 0) return;
        return await subject.as(step.tenant, async () => {
          for (const [i, one] of step.steps.entries()) await this.#step(one, `${path}.${i}`);
        });
      case "process": {
        this.#clients.get(step.client)?.history.push("checked out earlier");
        const own = await this.#client(step.client);
        const { client } = own;
        const text = "select pg_backend_pid() as pid";
        const outcome = await outcomeOf(async () => {
          const before = client.processId;
          const [answer] = await client.query({ text, values: [] });
          const [pid] = Object.values(answer?.rows[0] ?? {});
          const processID = [before, client.processId].map((id) =>
            id === pid ? "right" : typeof id === "number" ? "wrong" : "none"
          );
          witness.facts(this.point(path, own), { processID });
        });
        return witness.outcome(this.point(path, own), outcome);
      }
      case "outside":
        // A migration would wait for an open transaction.
        if (this.#held.transactions > 0) return;
        this.#earlier = [...this.#earlier, { statements: [step.statement], place: "outside" }];
        return witness.facts(this.point(path), { code: await operator.runOutside(step.statement) });
      case "disconnect":
        for (const own of this.#clients.values()) this.#noteLoss(own, own.client.isInTransaction);
        this.#history.push("disconnect");
        return await operator.disconnect();
    }
  }

  async #client(slot: Slot): Promise<Target & { readonly client: Client }> {
    const known = this.#clients.get(slot);
    if (known !== undefined) return known;
    const client = await this.#scene.subject.connect();
    const history: Event[] = [];
    const destroy = (): Promise<void> => {
      this.#clients.delete(slot);
      return client.release(true);
    };
    const own = { place: "client", history, client, destroy } as const;
    this.#clients.set(slot, own);
    return own;
  }

  async #release(step: Extract<Step, { kind: "release" }>, path: string): Promise<void> {
    if (!this.#clients.has(step.client) && step.unawaited.length === 0) return;
    const own = await this.#client(step.client);
    this.#clients.delete(step.client);
    const calls = step.unawaited.map((statement, i) =>
      this.#call(own, { path: `${path}.${i}`, statements: [statement], send: sender(own.client) })
    );
    // The pool of `pg` drops an idle client that was disconnected. holdfast's works on, and would be handed out next.
    const isCut = calls.length === 0 && own.history.includes("disconnect") &&
      !needsSession(own.history);
    await Promise.all([...calls, own.client.release(step.destroys || isCut)]);
    if (!step.destroys && own.client.isInTransaction) {
      this.#history.push("released in a transaction");
    }
  }

  async #burst(step: Extract<Step, { kind: "burst" }>, path: string): Promise<void> {
    const target: Target = { place: "burst", history: [] };
    const call = {
      path,
      statements: [step.statement],
      send: sender(this.#scene.subject.stateless),
    };
    if ((await this.#repeat(target, call, WARM_UP)).end !== "ok") return;
    // Timing decides which client gets which concurrent call, with `pg` too. So no call may leave state in its client.
    if (this.#history.includes("redefined to leave state")) return;
    await Promise.all(Array.from({ length: step.size }, (_, i) => {
      const pause = step.slow.includes(i) ? SLOW_SECONDS : 0;
      return this.#call(target, { ...call, path: `${path}.${i}`, pause });
    }));
  }

  async #work(
    work: Work,
    path: string,
    tx: Transaction,
    target: Target,
    written: number[],
  ): Promise<void> {
    for (const [i, step] of work.steps.entries()) {
      if (step.kind === "query") {
        // There is one obstacle at a time.
        const query = target.overlaps === true ? { ...step, obstacle: undefined } : step;
        const { end, error } = await this.#query(query, `${path}.${i}`, tx, target, written);
        if (end !== "ok" && !work.catches) throw error;
        continue;
      }
      target.overlaps ||= step.works.length > 1;
      await tx.savepoints(step.works.map((inner, k) => async (savepoint) => {
        const at = `${path}.${i}.${k}`;
        const own: number[] = [];
        const outcome = await outcomeOf(() =>
          savepoint((inside) => this.#work(inner, at, inside, target, own))
        );
        this.#ended(at, target, outcome, own, false);
        if (outcome.end === "ok") written.push(...own);
      }));
    }
    if (work.throws) throw new Error(THROWN);
  }

  /** A transaction or a savepoint has ended. */
  #ended(path: string, target: Target, outcome: Outcome, marks: number[], isOuter: boolean): void {
    this.#scene.witness.outcome(this.point(path, target), outcome);
    if (!this.#mayBeInOtherTransaction(target)) this.#scene.ledger.note(marks, outcome, isOuter);
  }

  #query(
    { statement, times, obstacle }: Query,
    path: string,
    on: Queryable,
    target: Target,
    written: number[] = [],
  ): Promise<Outcome> {
    const call = { path, statements: [statement], send: sender(on), obstacle, written };
    return this.#repeat(target, call, times);
  }

  async #repeat(target: Target, call: Call, times: number): Promise<Outcome> {
    for (let run = 1;; run++) {
      const obstacle = run === times ? call.obstacle : undefined;
      const outcome = await this.#call(target, { ...call, path: `${call.path}#${run}`, obstacle });
      if (run === times || outcome.end !== "ok") return outcome;
    }
  }

  async #call(target: Target, call: Call): Promise<Outcome> {
    const { witness, ledger, operator, program: { limit, comments }, setting: { surface } } =
      this.#scene;
    const { path, statements, obstacle } = call;
    const point = this.point(path, target, statements);
    const marks: number[] = [];
    const bound = statements.map((statement) =>
      bind({ ...statement, text: commented(statement.text, comments) }, (hole) => {
        if (hole !== MARK) return call.pause ?? 0;
        marks.push(ledger.markOf(`${path} write ${marks.length + 1}`));
        return marks.at(-1);
      })
    );
    const wasInTransaction = target.client?.isInTransaction === true;
    // A setting that changes in a transaction, also in that of its own script, is state of the session.
    const carries = surface === "pool" && !wasInTransaction && target.place !== "transaction" &&
      !statements.some((one) => has(one, "control"));
    const traits: Event[] = statements.flatMap((one) =>
      one.traits.filter((trait) =>
        trait !== "session" || !(has(one, "leavesNothing") || carries && has(one, "carried"))
      )
    );
    if (statements.some((one) => has(one, "ddl") && has(one, "hidden"))) {
      traits.push("redefined to leave state");
    }
    for (const history of [this.#history, target.history]) {
      history.push(...traits.filter((trait) => !history.includes(trait)));
    }
    operator.isSchemaChanged ||= statements.some((statement) => has(statement, "ddl"));
    const isInTransaction = target.place === "transaction" || target.place === "batch";
    this.#waits.timesOut = limit !== undefined &&
      !(limit === "query_timeout" && surface === "methods" && isInTransaction);
    let isDestroyed = false;
    const send = async (): Promise<Outcome> => {
      const outcome = await outcomeOf(() => call.send(bound));
      witness.outcome(point, outcome);
      if (isDestroyed || outcome.end === "timeout") await witness.abandoned(point);
      return outcome;
    };
    const destroy = target.destroy && (() => {
      isDestroyed = true;
      return target.destroy?.() ?? Promise.resolve();
    });
    const outcome = await (obstacle ? this.#waits.behind(obstacle, send, destroy) : send());
    this.#earlier = [...this.#earlier, {
      statements,
      place: target.place,
      wasInTransaction,
      outcome,
    }];
    if (outcome.report?.severity === "FATAL") this.#noteLoss(target, wasInTransaction);
    const isFinal = target.place !== "transaction" && !this.#mayBeInOtherTransaction(target);
    ledger.note(marks, outcome, isFinal);
    if (outcome.end === "ok") call.written?.push(...marks);
    if (outcome.end === "ok" && traits.includes("nextval")) {
      target.history.push("advanced a sequence");
    }
    return outcome;
  }

  #noteLoss({ history }: Target, wasInTransaction: boolean): void {
    this.#history.push("disconnect");
    history.push("disconnect");
    if (wasInTransaction) history.push("lost transaction");
  }

  /** Whether the program has sent `begin` or `commit` itself. Then only the comparison shows what must be stored. */
  #mayBeInOtherTransaction({ history }: Target): boolean {
    return (this.#scene.setting.surface === "pool" ? this.#history : history).includes("control");
  }
}

function sender(on: Queryable): Call["send"] {
  return ([bound]) => on.query(bound as Bound);
}

async function outcomeOf(call: () => Promise<Answer[] | void>): Promise<Outcome> {
  try {
    return succeeded(await call() ?? []);
  } catch (error) {
    return failed(error);
  }
}
