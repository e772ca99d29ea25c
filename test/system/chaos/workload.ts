/**
 * The load of one client: callers as an application has them, each of which waits for its answer.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Holdfast, isHoldfastError, type Session } from "../../../mod.ts";
import type { Random } from "../../../src/ports/runtime.ts";
import { one, whole } from "../simulation/faults.ts";
import type { Answer, Doer, Invocation, Journal } from "./history.ts";
import { instant } from "../../../bench/instant.ts";
import { ONCE, ONCE_TRANSACTION, REPEATABLE } from "./client-options.ts";
import { ACCOUNTS, COUNTERS } from "./schema.ts";

/** How many callers of each kind a client has. */
const CALLERS = { append: 2, count: 2, transfer: 2, session: 3 } as const;
const PAUSE_MS: readonly [number, number] = [10, 40];
/** More writes at once than the pool has connections, and as many copies of a read as make a pipeline. */
const BURST = { writes: 40, reads: 4, pauseMs: 200 } as const;
/** A session is over after so many calls; the next one goes on from its bookmark. */
const SESSION_CALLS = 40;

/** What was done, as the answer tells it. */
type Done = Pick<Answer, "servedBy" | "doer" | "value">;

/** Everything one client does. */
export class Workload {
  readonly #db: Holdfast;
  readonly #journal: Journal;
  readonly #client: string;
  readonly #random: Random;
  readonly #callers: readonly Promise<void>[];
  #count = 0;
  #over = false;

  /** Begins at once. `client` names its life too: no two ever have the same. */
  constructor(db: Holdfast, journal: Journal, client: string, random: Random) {
    this.#db = db;
    this.#journal = journal;
    this.#client = client;
    this.#random = random;
    const several = (n: number, keep: (caller: number) => Promise<void>): Promise<void>[] =>
      Array.from({ length: n }, (_, i) => keep(i + 1));
    this.#callers = [
      ...several(CALLERS.append, () => this.#keep(() => this.#append())),
      this.#keep(() => this.#burst()),
      ...several(CALLERS.count, () => this.#keep(() => this.#raise())),
      ...several(CALLERS.transfer, () => this.#keep(() => this.#transfer())),
      ...several(CALLERS.session, (caller) => this.#keepSession(`${client}/s${caller}`)),
    ];
  }

  /** Resolves when every caller has its last answer. */
  async rest(): Promise<void> {
    this.#over = true;
    await Promise.all(this.#callers);
  }

  async #keep(act: () => Promise<void>): Promise<void> {
    while (!this.#over) {
      await act();
      await sleep(whole(this.#random, ...PAUSE_MS));
    }
  }

  #append(): Promise<void> {
    const returning = this.#random() < 0.5 ? " returning node, timeline" : "";
    return this.#call({ kind: "append" }, async (id) => {
      const text = `insert into append (id) values ($1)${returning}`;
      // A token of holdfast's own, or one of the caller's.
      const once = this.#random() < 0.5 ? ONCE : { ...ONCE, idempotencyKey: id };
      const { rows, servedBy } = await this.#db.query(text, [id], once);
      return { servedBy, ...doerOf(rows) };
    });
  }

  async #burst(): Promise<void> {
    const write = async (id: string): Promise<Done> => {
      const text = "insert into append (id) values ($1) returning id, node, timeline";
      const { rows, servedBy } = await this.#db.query(text, [id]);
      return { servedBy, ...doerOf(rows) };
    };
    await Promise.all(
      Array.from({ length: BURST.writes }, () => this.#call({ kind: "burst" }, write)),
    );
    await sleep(BURST.pauseMs);
  }

  #raise(): Promise<void> {
    const key = `k${whole(this.#random, 1, COUNTERS)}`;
    return this.#call({ kind: "count", key }, async () => {
      const text = "update counter set n = n + 1 where key = $1";
      const { servedBy } = await this.#db.query(text, [key], ONCE);
      return { servedBy };
    });
  }

  #transfer(): Promise<void> {
    const source = whole(this.#random, 1, ACCOUNTS);
    const target = 1 + (source + whole(this.#random, 0, ACCOUNTS - 2)) % ACCOUNTS;
    const amount = whole(this.#random, 1, 10);
    return this.#call({ kind: "transfer" }, (id) =>
      this.#db.transaction(async (tx) => {
        const pay = "update account set balance = balance + $2 where id = $1";
        await tx.query(pay, [source, -amount]);
        await tx.query(pay, [target, amount]);
        const { rows, servedBy } = await tx.query(
          `insert into transfer (id, source, target, amount) values ($1, $2, $3, $4)
           returning node, timeline`,
          [id, source, target, amount],
        );
        return { servedBy, ...doerOf(rows) };
      }, ONCE_TRANSACTION));
  }

  async #keepSession(key: string): Promise<void> {
    let session = this.#db.session();
    for (let turn = 1; !this.#over; turn++) {
      await (one(this.#random, [true, false, false])
        ? this.#note(session, key, turn)
        : this.#recall(session, key));
      if (turn % SESSION_CALLS === 0) session = await this.#next(session);
      await sleep(whole(this.#random, ...PAUSE_MS));
    }
  }

  /** As the next request does that got a bookmark in a cookie. */
  async #next(session: Session): Promise<Session> {
    try {
      return this.#db.session({ bookmark: await session.bookmark() });
    } catch {
      // There is no primary just now that could tell how far it has come.
      return session;
    }
  }

  #note(session: Session, key: string, value: number): Promise<void> {
    return this.#call({ kind: "note", key, value }, async () => {
      const text = `insert into note values ($1, $2)
        on conflict (session) do update set v = greatest(note.v, excluded.v)`;
      const { servedBy } = await session.query(text, [key, value], REPEATABLE);
      return { servedBy };
    });
  }

  #recall(session: Session, key: string): Promise<void> {
    return this.#call({ kind: "recall", key }, async () => {
      const text = "select v from note where session = $1";
      const read = async () => {
        const { rows, servedBy } = await session.query<{ v: number }>(text, [key], {
          readPreference: "secondaryPreferred",
        });
        return { servedBy, value: rows[0]?.v ?? 0 };
      };
      const all = await Promise.all(Array.from({ length: BURST.reads }, read));
      return all.reduce((oldest, each) => each.value < oldest.value ? each : oldest);
    });
  }

  /** Writes down that it begins, does it, and writes down what came of it. Never rejects. */
  async #call(
    what: Omit<Invocation, "id" | "invokedAt">,
    act: (id: string) => Promise<Done>,
  ): Promise<void> {
    const id = `${this.#client}-${++this.#count}`;
    this.#journal.began({ id, ...what, invokedAt: instant() });
    let answer: Omit<Answer, "id" | "endedAt">;
    try {
      answer = { end: "ok", ...await act(id) };
    } catch (error) {
      answer = refusal(error);
    }
    this.#journal.ended({ id, endedAt: instant(), ...answer });
  }
}

function doerOf(rows: readonly Record<string, unknown>[]): { doer?: Doer } {
  const [row] = rows;
  if (row === undefined) return {};
  return { doer: { node: String(row["node"]), timeline: Number(row["timeline"]) } };
}

function refusal(error: unknown): Omit<Answer, "id" | "endedAt"> {
  if (!isHoldfastError(error)) return { end: "unknown", code: `untyped: ${String(error)}` };
  const end = error.executed === "no" ? "failed" : "unknown";
  const code = error.kind === undefined ? error.code : `${error.code} (${error.kind})`;
  return { end, code, ...(error.endpoint === undefined ? {} : { servedBy: error.endpoint }) };
}
