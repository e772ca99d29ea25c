/**
 * One run, from one seed: a cluster, those who write to it, those who look after it, and several incidents. After
 * each everything is mended, and all must come to rest: one primary that acknowledges, and all follow it.
 */

import { seeded } from "../../../support/virtual.ts";
import { Agenda } from "../fleet/agenda.ts";
import { leader, tidy } from "./admin.ts";
import { Application } from "./application.ts";
import { KnownRoles } from "./known-roles.ts";
import { Coordinator } from "./coordinator.ts";
import { type Fleet, INCIDENT_MS, restart, restore, strike, thaw } from "./faults.ts";
import { Network } from "./network.ts";
import { type Plans, REAL } from "./plans.ts";
import { Server } from "./server.ts";
import { Breach, Watch } from "./watch.ts";
import { between, type World } from "./world.ts";

const INCIDENTS = 4;
const APPLICATIONS = 3;
/** Three looks, and one that was lost. */
const AGREED_MS = 90;
/** By then all must have come to rest. */
const REST_MS = 4_000;
const WRITE_EVERY_MS = 3;

export interface Ended {
  readonly seed: number;
  readonly servers: number;
  readonly synchronous: number;
  readonly promotions: number;
  readonly acknowledged: number;
  readonly incidents: number;
  /** From an incident's end until all was at rest; the longest. */
  readonly restMs: number;
  readonly breach: string | undefined;
}

export interface PlayOptions {
  readonly plans?: Plans;
  /**
   * In half of the incidents somebody restores a backup on a server, or promotes a replica to look something up, beside
   * the living primary; and applications follow whom they believe to be the primary.
   */
  readonly restores?: boolean;
  readonly tell?: (at: number, what: string) => void;
}

export function play(seed: number, options: PlayOptions = {}): Ended {
  const run = new Run(seed, options);
  let breach: string | undefined;
  try {
    run.play();
  } catch (error) {
    if (!(error instanceof Breach)) throw error;
    breach = error.message;
  }
  return { ...run.ended, seed, breach };
}

class Run implements Fleet {
  readonly #world: World;
  readonly #plans: Plans;
  readonly #restores: boolean;
  readonly #coordinators: Coordinator[] = [];
  readonly #applications: Application[] = [];
  readonly nodes: readonly number[];
  #incidents = 0;
  #restMs = 0;

  constructor(seed: number, { plans = REAL, restores = false, tell }: PlayOptions) {
    this.#restores = restores;
    const random = seeded(seed);
    const agenda = new Agenda();
    const count = 3 + Math.floor(random() * 3);
    const servers: Server[] = [];
    this.#world = {
      agenda,
      random,
      network: new Network(random),
      watch: new Watch(),
      servers,
      synchronous: count === 3 ? 1 : 1 + Math.floor(random() * 2),
      tell: tell && ((what) => tell(agenda.now, what)),
    };
    for (let node = 0; node < count; node++) {
      servers.push(new Server(this.#world, node, node === 0 ? "primary" : "replica"));
    }
    this.#plans = plans;
    this.nodes = Array.from({ length: 1 + Math.floor(random() * 3) }, (_, n) => 10 + n);
  }

  get ended(): Omit<Ended, "seed" | "breach"> {
    const { servers, synchronous, watch } = this.#world;
    return {
      servers: servers.length,
      synchronous,
      promotions: watch.promotions,
      acknowledged: watch.acknowledged,
      incidents: this.#incidents,
      restMs: this.#restMs,
    };
  }

  play(): void {
    const { servers, watch, agenda, random, synchronous } = this.#world;
    const [primary, ...replicas] = servers;
    if (primary === undefined) return;
    watch.begin(primary);
    for (const replica of replicas) {
      replica.upstream = primary.address;
      replica.seek(0);
    }
    primary.synchronise(synchronous, replicas.map(({ id }) => id));
    this.nodes.forEach((_, place) => this.#bear(place));
    this.#write();
    for (let place = 0; this.#restores && place < APPLICATIONS; place++) this.#open(place);
    agenda.runUntil(40);
    for (; this.#incidents < INCIDENTS; this.#incidents++) {
      if (this.#restores && random() < 0.5) restore(this.#world);
      if (this.#restores && random() < 0.5) this.#open(0);
      strike(this.#world, this);
      agenda.runUntil(agenda.now + between(random, 0.3, 1) * INCIDENT_MS);
      this.#mend();
      this.#rest();
      if (this.#restores) this.#agree();
    }
  }

  kill(place: number): void {
    this.#world.tell?.(`c${this.nodes[place]} dies`);
    this.#coordinators[place]?.die();
    this.#world.agenda.after(between(this.#world.random, 0, 60), () => this.#bear(place));
  }

  suspect(place: number): void {
    this.#coordinators[place]?.suspect();
  }

  wish(place: number, to: string): void {
    this.#coordinators[place]?.wish(to);
  }

  /** With what the one before knew, or with nothing but what was declared. */
  #bear(place: number): void {
    const before = this.#coordinators[place];
    before?.die();
    const entry = before !== undefined && this.#world.random() < 0.5
      ? before.entry
      : { primary: "s0", epoch: 0, names: undefined };
    const node = this.nodes[place] as number;
    const roles = this.#restores ? new KnownRoles(this.#world, true) : undefined;
    this.#coordinators[place] = new Coordinator(this.#world, this.#plans, node, entry, roles);
  }

  /** One that knows nothing but what was declared takes the place of another one. */
  #open(place: number): void {
    this.#applications[place]?.die();
    this.#applications[place] = new Application(this.#world, 20 + place);
  }

  #write(): void {
    const { agenda, random, servers } = this.#world;
    const server = servers[Math.floor(random() * servers.length)];
    server?.write(false);
    for (const primary of servers) {
      if (primary.role === "primary") primary.write(random() < 0.1);
    }
    agenda.after(between(random, 0.2, 2) * WRITE_EVERY_MS, () => this.#write());
  }

  #mend(): void {
    const { network, servers, tell } = this.#world;
    tell?.("all is mended");
    network.joinAll();
    for (const server of servers) {
      thaw(this.#world, server);
      restart(this.#world, server);
    }
  }

  #rest(): void {
    const { agenda, watch } = this.#world;
    const begun = agenda.now;
    while (agenda.now - begun < REST_MS) {
      const before = watch.acknowledged;
      agenda.runUntil(agenda.now + 15);
      // What an incident had put off may befall somebody even now.
      this.#mend();
      tidy(this.#world);
      const lead = leader(this.#world);
      if (lead === undefined || watch.acknowledged === before || !this.#follow(lead)) continue;
      watch.settle(lead);
      this.#restMs = Math.max(this.#restMs, agenda.now - begun);
      return;
    }
    const { servers } = this.#world;
    throw new Breach(`no rest within ${REST_MS} ms: ${servers.map(String).join("; ")}`);
  }

  /** All applications have found it. */
  #agree(): void {
    const { agenda, watch } = this.#world;
    // What an incident had put off may change it even now.
    for (let before; before !== watch.lead;) {
      before = watch.lead;
      agenda.runUntil(agenda.now + AGREED_MS);
    }
    const astray = this.#applications.find(({ primary }) => primary !== watch.lead.id);
    if (astray !== undefined) throw new Breach(`${watch.lead.id} leads; ${String(astray)}`);
  }

  #follow(lead: Server): boolean {
    const { servers, synchronous } = this.#world;
    return lead.count === synchronous &&
      servers.every((one) =>
        one === lead || (one.role === "replica" && one.receiver?.from === lead)
      );
  }
}
