/**
 * One machine of the cluster: a Patroni, and the PostgreSQL that it runs.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type AdminRow, ask } from "../../../support/cluster/admin.ts";
import { makeOwned } from "../../../support/cluster/data.ts";
import { commandOf, freezeTree } from "../../../support/cluster/processes.ts";
import { DATABASE, type MemberPorts, PASSWORD, type Ports, SUPERUSER } from "./addresses.ts";
import { patroniConfiguration, type Timings } from "./configuration.ts";
import { Daemon, killAll } from "./daemon.ts";
import { postgresFolder } from "./programs.ts";

/** A frozen Patroni accepts the connection and never answers. */
const CHECK_TIMEOUT_MS = 1_000;
const ORDER_TIMEOUT_MS = 60_000;

export class Member {
  readonly name: string;
  readonly patroni: Daemon;
  readonly #ports: MemberPorts;
  readonly #data: string;

  constructor(cluster: string, all: Ports, ports: MemberPorts, timings: Timings) {
    this.name = ports.name;
    this.#ports = ports;
    // Where leftovers.ts looks for servers.
    makeOwned(join(cluster, "nodes"));
    this.#data = join(cluster, "nodes", ports.name);
    this.patroni = new Daemon(cluster, `patroni-${ports.name}`, ["patroni"]);
    const folders = {
      programs: postgresFolder() ?? "",
      data: this.#data,
      own: this.patroni.folder,
    };
    this.patroni.configure(patroniConfiguration(all, ports, folders, timings));
  }

  /** What Patroni answers a load balancer. */
  async is(role: "primary" | "replica"): Promise<boolean> {
    try {
      const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
      const response = await fetch(this.#url(role), { signal });
      await response.arrayBuffer();
      return response.ok;
    } catch {
      return false;
    }
  }

  /** Sends the request that `patronictl` would, and gives Patroni's answer. */
  async order(
    action: "switchover" | "restart",
    body: object,
  ): Promise<{ readonly ok: boolean; readonly text: string }> {
    const response = await fetch(this.#url(action), {
      method: "POST",
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(ORDER_TIMEOUT_MS),
    });
    return { ok: response.ok, text: await response.text() };
  }

  /** As the superuser. */
  query<R extends AdminRow>(text: string, database: string = DATABASE): Promise<R[]> {
    return ask<R>(
      { port: this.#ports.postgres, database, user: SUPERUSER, password: PASSWORD },
      text,
    );
  }

  /** Stops every process of the machine where it stands, and says which. */
  freeze(): readonly number[] {
    // Patroni detaches the server, so that is no child of it.
    return [this.patroni.pid, this.#postmaster()].filter((pid) => pid !== undefined)
      .flatMap(freezeTree);
  }

  /** Frozen first, so that no process sees another one die and says goodbye. */
  kill(): Promise<void> {
    return killAll(this.freeze());
  }

  #postmaster(): number | undefined {
    try {
      const pid = Number.parseInt(readFileSync(join(this.#data, "postmaster.pid"), "utf8"));
      return commandOf(pid).includes(this.#data) ? pid : undefined;
    } catch {
      return undefined;
    }
  }

  #url(path: string): string {
    return `http://127.0.0.1:${this.#ports.api}/${path}`;
  }
}
