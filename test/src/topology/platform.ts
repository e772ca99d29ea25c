/** Scripted servers that report what PostgreSQL reports to an ordinary role, and addresses that move among them. */

import {
  readOnlyRefusal,
  rows,
  type ScriptedConnector,
} from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastEvent } from "../../../src/model/event.ts";
import type { EventOf } from "../../../src/observability/event-bus.ts";
import type { EndpointOptions, HoldfastOptions } from "../../../src/options/types.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import type { Clock } from "../../../src/ports/runtime.ts";
import type { RoleReport } from "../../../src/model/role-report.ts";
import { server } from "../../support/stage/mod.ts";
import { type VirtualClock, virtualRuntime } from "../../support/virtual.ts";

export const INSERT = "insert into t values (1)";

/** A server, and what it reports besides its role, generation and system. */
export type Node = ScriptedConnector & {
  facts: { -readonly [K in keyof RoleReport]?: RoleReport[K] };
};

/** An address whose new connections go to each of `to` in turn. */
export type Address = Connector & { to: readonly Node[] };

export class Platform {
  readonly #runtime = virtualRuntime(7);
  readonly clock: VirtualClock = this.#runtime.clock;
  readonly events: HoldfastEvent[] = [];
  #started = 0;

  node(role: "primary" | "replica", facts: Partial<RoleReport> = {}): Node {
    const one = Object.assign(server(this.clock, role), {
      system: "1",
      facts: { server: `run ${this.#started++}`, transactions: 500, ...facts },
    });
    const report = one.report.bind(one);
    one.report = () => ({
      ...report(),
      ...(one.role === "primary" ? { followers: 0, reportedAt: this.clock.now() } : {}),
      ...one.facts,
    });
    one.answer = (text) => {
      if (text !== INSERT) return rows({ ok: true });
      if (one.role === "replica" || one.facts.refusesWrites === true) return readOnlyRefusal();
      return { rows: [], fields: [], rowsAffected: 1 };
    };
    return one;
  }

  address(...to: readonly Node[]): Address {
    let turn = 0;
    const address: Address = {
      to,
      name: "address",
      transactions: (to[0] as Node).transactions,
      dialect: "postgres",
      transport: "socket",
      connect: (options) => (address.to[turn++ % address.to.length] as Node).connect(options),
    };
    return address;
  }

  /** A client that has asked no endpoint yet. As in a new process, its clock starts at 0: what the store has recorded is before that. */
  create(
    endpoints: readonly EndpointOptions[],
    options: Partial<HoldfastOptions> = {},
    warn?: (line: string) => void,
  ): Holdfast {
    const startedAt = Math.floor(this.clock.now());
    // A rounding error of the younger clock would be no time on the older one.
    const after: Clock["after"] = (delayMs, wake) =>
      this.clock.after(delayMs > 0 ? Math.max(delayMs, 1e-6) : delayMs, wake);
    const clock = { now: () => this.clock.now() - startedAt, after, background: after };
    return createHoldfastOn({ ...this.#runtime, clock, ...(warn && { warn }) }, {
      endpoints,
      observer: (event) => this.events.push(event),
      ...options,
    });
  }

  async open(
    endpoints: readonly EndpointOptions[],
    options: Partial<HoldfastOptions> = {},
  ): Promise<Holdfast> {
    const db = this.create(endpoints, options);
    await this.clock.runUntil(db.discover());
    return db;
  }

  /** Writes once. Resolves to the endpoint or the error's code, and how long it took. */
  async write(db: Holdfast, timeoutMs = 30_000): Promise<{ by: string; ms: number }> {
    const since = this.clock.now();
    const call = db.query(INSERT, [], { timeoutMs, idempotent: true });
    const by = await this.clock.runUntil(
      call.then(({ servedBy }) => servedBy, ({ code }: { code: string }) => code),
    );
    return { by, ms: this.clock.now() - since };
  }

  of<T extends HoldfastEvent["type"]>(type: T): EventOf<T>[] {
    return this.events.filter((event): event is EventOf<T> => event.type === type);
  }
}

export function promote(node: Node, generation = 2): void {
  Object.assign(node, { role: "primary", generation });
}

export function writesOn({ statements }: Node): number {
  return statements.filter((text) => text === INSERT).length;
}

export function rolesOf(db: Holdfast): string[] {
  return db.stats().endpoints.map(({ role }) => role);
}
