/**
 * A client as the harness has it: a process that is started anew, as another life, whenever it has died.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { EndpointFacts, Promoter } from "./client-options.ts";

/** What a client is told to do; it answers each with the same word when it is done. */
export type ClientOrder =
  | {
    readonly do: "open";
    readonly name: string;
    readonly journal: string;
    readonly endpoints: readonly EndpointFacts[];
    readonly promoter: Promoter;
  }
  /** The load begins. */
  | { readonly do: "work"; readonly name: string; readonly seed: number }
  /** It kills itself at the failover event after so many more; `null`: at none. */
  | { readonly do: "dieAt"; readonly events: number | null }
  /** The load ends, and holdfast is closed. */
  | { readonly do: "rest" };

/** Of each client. */
export interface ClientFacts {
  readonly name: string;
  /** Where its journals go. */
  readonly folder: string;
  readonly seed: number;
  readonly endpoints: readonly EndpointFacts[];
  readonly promoter: Promoter;
}

/** Calls have deadlines of 5 s, but to start takes longer than 20 s where others keep the machine busy (load 40). */
const PATIENCE_MS = 90_000;

/** One client and all its lives. */
export class Client implements AsyncDisposable {
  readonly #facts: ClientFacts;
  readonly #journals: string[] = [];
  #child: ChildProcess | undefined;
  #lives = 0;

  constructor(facts: ClientFacts) {
    this.#facts = facts;
  }

  get name(): string {
    return this.#facts.name;
  }

  get alive(): boolean {
    const child = this.#child;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** The files of all its lives. */
  get journals(): readonly string[] {
    return this.#journals;
  }

  /** Begins a life; the load begins with `work`. */
  async start(): Promise<void> {
    const name = `${this.#facts.name}.${this.#lives++}`;
    const program = fileURLToPath(new URL("./client-process.ts", import.meta.url));
    this.#child = fork(program, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    const journal = join(this.#facts.folder, `${name}.jsonl`);
    this.#journals.push(journal);
    const { endpoints, promoter, seed } = this.#facts;
    await this.tell({ do: "open", name, journal, endpoints, promoter });
    await this.tell({ do: "work", name, seed: seed + this.#lives });
  }

  /** One order at a time. Rejects when the process ends, or hangs, instead of doing it. */
  async tell(order: ClientOrder): Promise<void> {
    const child = this.#child;
    if (child === undefined || !this.alive) throw new Error(`${this.name} does not live`);
    const over = new AbortController();
    const { signal } = over;
    const late = setTimeout(
      () => over.abort(new Error(`${this.name} did not do "${order.do}" in ${PATIENCE_MS} ms`)),
      PATIENCE_MS,
    );
    try {
      const end = once(child, "exit", { signal }).then(() => {
        throw new Error(`${this.name} ended instead of doing "${order.do}"`);
      });
      const answer = once(child, "message", { signal });
      // The pipe of who dies breaks before its exit is known: `end` says then what happened.
      child.send(order, () => {});
      await Promise.race([answer, end]);
      end.catch(() => {});
    } catch (error) {
      throw signal.aborted ? signal.reason : error;
    } finally {
      clearTimeout(late);
      over.abort();
    }
  }

  /** As a machine that is switched off. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || !this.alive) return;
    const ended = once(child, "exit");
    child.kill("SIGKILL");
    await ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
