/**
 * What the clients did and what they were told: written down by each client before and after every call,
 * and read by the checker.
 */

import { closeSync, openSync, readFileSync, writeSync } from "node:fs";

/** What a client can do. */
export type OpKind =
  /** Inserts a row with the operation's id. */
  | "append"
  /** The same without an idempotency key, many at once: they are pipelined, and may end in doubt. */
  | "burst"
  /** Adds one to a counter. */
  | "count"
  /** Moves money between two accounts, in a transaction. */
  | "transfer"
  /** A session writes down a number, higher than any before. */
  | "note"
  /** The same session reads it, from wherever it may. */
  | "recall";

/** Which server did it, by its own account while it did. */
export interface Doer {
  readonly node: string;
  readonly timeline: number;
}

/** How a call ended. */
export interface Answer {
  readonly id: string;
  readonly endedAt: number;
  /** `failed`: holdfast said that nothing was executed. `unknown`: it said that it cannot know. */
  readonly end: "ok" | "failed" | "unknown";
  readonly code?: string;
  readonly servedBy?: string;
  /** Where the statement could return it. */
  readonly doer?: Doer;
  /** What a recall read. */
  readonly value?: number;
}

/** A call, begun. */
export interface Invocation {
  /** Told from every other by its client, the client's life and its number: `c1.0-17`. */
  readonly id: string;
  readonly kind: OpKind;
  /** The counter, or the session. */
  readonly key?: string;
  /** What a note writes. */
  readonly value?: number;
  readonly invokedAt: number;
}

/** A call and what became of it; without an answer its client died, or still waits. */
export interface Op extends Invocation {
  readonly answer?: Answer;
}

/** Something that a client's holdfast told. */
export interface ClientEvent {
  readonly client: string;
  readonly at: number;
  readonly type: string;
  /** In a line, for people. */
  readonly says: string;
}

/** All that was written down. */
export interface History {
  /** In the order of their beginnings. */
  readonly ops: readonly Op[];
  readonly events: readonly ClientEvent[];
}

type Line =
  | { readonly began: Invocation }
  | { readonly ended: Answer }
  | { readonly told: ClientEvent };

/** A client's file. Written at once and in order, so that a client that is killed leaves no gap. */
export class Journal {
  readonly #file: number;

  constructor(path: string) {
    this.#file = openSync(path, "a");
  }

  began(invocation: Invocation): void {
    this.#write({ began: invocation });
  }

  ended(answer: Answer): void {
    this.#write({ ended: answer });
  }

  told(event: ClientEvent): void {
    this.#write({ told: event });
  }

  close(): void {
    closeSync(this.#file);
  }

  #write(line: Line): void {
    writeSync(this.#file, `${JSON.stringify(line)}\n`);
  }
}

/** Puts the clients' files together. */
export function readHistory(paths: readonly string[]): History {
  const begun = new Map<string, Invocation>();
  const ended = new Map<string, Answer>();
  const events: ClientEvent[] = [];
  for (const path of paths) {
    for (const text of readFileSync(path, "utf8").split("\n")) {
      if (text === "") continue;
      const line = JSON.parse(text) as Line;
      if ("began" in line) begun.set(line.began.id, line.began);
      else if ("ended" in line) ended.set(line.ended.id, line.ended);
      else events.push(line.told);
    }
  }
  const ops = [...begun.values()].map((op): Op => {
    const answer = ended.get(op.id);
    return answer === undefined ? op : { ...op, answer };
  });
  return {
    ops: ops.sort((one, other) => one.invokedAt - other.invokedAt),
    events: events.sort((one, other) => one.at - other.at),
  };
}

/** How a call ended, as far as anybody can say. */
export function endOf(op: Op): Answer["end"] {
  return op.answer?.end ?? "unknown";
}
