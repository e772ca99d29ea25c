/**
 * An application's process, as its parent sees it.
 */

import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { GaveUp, until } from "../../../support/cluster/wait.ts";
import type { History } from "../history.ts";
import type { Contestant, Target } from "../ways.ts";

export interface Assignment {
  readonly contestant: Contestant;
  readonly target: Target;
  /** What its keys begin with. */
  readonly prefix: string;
}

export class Client {
  readonly #name: string;
  readonly #child: ChildProcess;
  #isWorking = false;
  #history: History | undefined;

  /** Starts the process, which begins its workload at once. */
  constructor(assignment: Assignment) {
    this.#name = `${assignment.contestant.driver} (${assignment.contestant.way})`;
    const program = join(import.meta.dirname, "client-process.ts");
    // vitest's own flags are not for this process.
    this.#child = fork(program, [JSON.stringify(assignment)], { execArgv: [] });
    this.#child.on("message", (message: "working" | History) => {
      if (message === "working") this.#isWorking = true;
      else this.#history = message;
    });
  }

  async working(): Promise<void> {
    await this.#waitFor("first writes", () => this.#isWorking);
  }

  /** Ends the workload. */
  finish(): Promise<History> {
    if (this.#child.connected) this.#child.send("finish");
    return this.#waitFor("history", () => this.#history);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  #waitFor<T>(what: string, check: () => T | undefined | false): Promise<T> {
    return until(() => {
      if (!this.#child.connected) throw new GaveUp(`${this.#name} ended before its ${what}`);
      return check();
    }, { what: `the ${what} of ${this.#name}`, timeoutMs: 60_000, everyMs: 50 });
  }
}
