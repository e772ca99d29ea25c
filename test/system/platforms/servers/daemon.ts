/**
 * One long-running program of the platform, with a folder for its configuration and its log.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { makeOwned, writeOwned } from "../../../support/cluster/data.ts";
import { POOLER_FOLDER, POOLER_PID } from "../../../support/cluster/leftovers.ts";
import { identity } from "../../../support/cluster/place.ts";
import { alive, freezeTree, signalAll } from "../../../support/cluster/processes.ts";
import { until } from "../../../support/cluster/wait.ts";
import { environment } from "./programs.ts";

export class Daemon {
  readonly name: string;
  readonly folder: string;
  readonly #command: readonly string[];
  #child: ChildProcess | undefined;

  /**
   * `command` is given the path of the configuration file as its last argument. The folder lies among the cluster's
   * poolers, because `leftovers.ts` kills those before it stops PostgreSQL: a living Patroni would start it again.
   */
  constructor(cluster: string, name: string, command: readonly string[]) {
    this.name = name;
    this.folder = join(cluster, POOLER_FOLDER, name);
    this.#command = [...command, join(this.folder, "configuration")];
    makeOwned(join(cluster, POOLER_FOLDER));
    makeOwned(this.folder);
  }

  /** `undefined` while it does not run. */
  get pid(): number | undefined {
    const { pid, exitCode, signalCode } = this.#child ?? {};
    return pid !== undefined && exitCode === null && signalCode === null ? pid : undefined;
  }

  configure(text: string): void {
    writeOwned(join(this.folder, "configuration"), text);
  }

  start(): void {
    const [program = "", ...args] = this.#command;
    const log = openSync(join(this.folder, "log"), "a");
    this.#child = spawn(program, args, {
      ...identity(),
      cwd: this.folder,
      env: { ...environment(), HOME: this.folder },
      // Out of the terminal's process group, so that Ctrl-C leaves the order of the clean-up to us.
      detached: true,
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    this.#child.unref();
    writeOwned(join(this.folder, POOLER_PID), String(this.#child.pid ?? 0));
  }

  /** Asks it to shut down, and waits until it has. */
  async stop(): Promise<void> {
    if (this.pid !== undefined) signalAll([this.pid], "SIGTERM");
    await until(() => this.pid === undefined, { what: `${this.name} to stop`, timeoutMs: 30_000 });
  }

  /** Kills it and its children. */
  async kill(): Promise<void> {
    await killAll(this.pid === undefined ? [] : freezeTree(this.pid));
  }

  log(): string {
    const file = join(this.folder, "log");
    return existsSync(file) ? readFileSync(file, "utf8") : "";
  }
}

/** Resolves when none of the processes runs any more. */
export async function killAll(pids: readonly number[]): Promise<void> {
  signalAll(pids, "SIGKILL");
  await until(() => !pids.some(alive), { what: "killed processes to end" });
}
