/**
 * An application's process that follows whoever is the primary: it looks at all servers, and writes to the one that it
 * believes in. It promotes nobody.
 *
 * What a server acknowledged to it must be there wherever it writes next.
 */

import { KnownRoles, tell } from "./known-roles.ts";
import { Line } from "./line.ts";
import { BEGINNING, contains, type Entry } from "./log.ts";
import type { Server } from "./server.ts";
import { Breach } from "./watch.ts";
import { between, type World } from "./world.ts";

const LOOK_EVERY_MS = 20;
const WRITE_EVERY_MS = 5;
/** The servers on whom it depends are asked within so long. */
const ASKING_MS = 5;
/** A second (`known-roles.ts`). */
const UNDERWAY_MS = 10;
/** So many may see what replicas receive. */
const TOLD_RATIO = 0.7;

export class Application {
  readonly #world: World;
  readonly #node: number;
  readonly #roles: KnownRoles;
  readonly #looks = new Set<Server>();
  /** The last commits that were acknowledged to it, and when. */
  #acknowledged: { readonly entry: Entry; readonly at: number }[] = [];
  /** The newest one that it knew of when it last went elsewhere. */
  #known: Entry = BEGINNING;
  #alive = true;

  constructor(world: World, node: number) {
    this.#world = world;
    this.#node = node;
    this.#roles = new KnownRoles(world, world.random() < TOLD_RATIO);
    for (const server of world.servers) this.#visit(server);
    this.#write();
  }

  /** Where it writes; `undefined`: it knows of no primary. */
  get primary(): string | undefined {
    return this.#roles.primary?.endpoint.id;
  }

  toString(): string {
    return `p${this.#node}, ${String(this.#roles)}`;
  }

  die(): void {
    this.#alive = false;
  }

  #visit(server: Server): void {
    this.#look(server);
    this.#later(LOOK_EVERY_MS * between(this.#world.random, 0.9, 1.1), () => this.#visit(server));
  }

  #look(server: Server): void {
    if (this.#looks.has(server)) return;
    this.#looks.add(server);
    const line = new Line(this.#world, this.#node, server);
    line.ask(tell, (told) => {
      this.#looks.delete(server);
      line.close();
      if (!this.#alive) return;
      const before = this.primary;
      if (told === undefined) this.#roles.miss(server);
      else for (const other of this.#roles.hear(server, told)) this.#look(other);
      if (this.primary !== before) this.#move();
    });
  }

  #move(): void {
    this.#world.tell?.(String(this));
    // What was acknowledged while the last servers were asked comes too late, and a dead primary's last second is lost.
    const last = this.#acknowledged.at(-1)?.at ?? 0;
    const until = Math.min(last - UNDERWAY_MS, this.#world.agenda.now - ASKING_MS);
    this.#known = this.#acknowledged.findLast(({ at }) => at < until)?.entry ?? this.#known;
    this.#acknowledged = [];
  }

  #write(): void {
    this.#later(WRITE_EVERY_MS * between(this.#world.random, 0.5, 1.5), () => this.#write());
    const server = this.#world.servers.find(({ id }) => id === this.primary);
    if (server === undefined) return;
    const line = new Line(this.#world, this.#node, server);
    line.ask((asked) => {
      // It has gone elsewhere since, and has given the connection up.
      if (this.primary !== asked.id) return true;
      if (asked.role === "primary" && !contains(asked.tip, this.#known)) {
        const missing = `${this.#known.timeline}/${this.#known.position}`;
        throw new Breach(`${String(this)}: it writes to ${asked.id}, which lacks ${missing}`);
      }
      const { stray } = asked;
      asked.write(false, (entry) => {
        // Of what is acknowledged after it has gone elsewhere it hears nothing. Else the answer may be lost, and is true.
        const isHeard = !stray && this.primary === asked.id;
        if (!isHeard) return;
        this.#acknowledged.push({ entry, at: this.#world.agenda.now });
        this.#roles.place(asked, entry.position);
      });
      return true;
    }, () => line.close());
  }

  #later(delayMs: number, run: () => void): void {
    this.#world.agenda.after(delayMs, () => {
      if (this.#alive) run();
    });
  }
}
