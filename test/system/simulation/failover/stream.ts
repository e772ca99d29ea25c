/** One standby that receives from one server: changes down, confirmations up. */

import { contains, type Entry } from "./log.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** A line over which nothing goes is given up after so long (wal_receiver_timeout). */
const SILENT_MS = 60;
const AGAIN_MS = 7;

export class Stream {
  readonly #world: World;
  readonly from: Server;
  readonly to: Server;
  /** Up to where the standby has said that it has it. */
  confirmed = 0;
  alive = true;
  #under = false;
  #sent: Entry;

  constructor(world: World, from: Server, to: Server) {
    this.#world = world;
    this.from = from;
    this.to = to;
    this.#sent = to.tip;
    const { position } = to.tip;
    world.agenda.after(world.network.delay(), () => this.#confirm(position));
  }

  /** Sends on what has been added. One message at a time. */
  pump(): void {
    const { from } = this;
    if (!this.alive || this.#under || from.frozen || from.tip === this.#sent) return;
    this.#under = true;
    this.#sent = from.tip;
    const { tip } = from;
    this.#world.agenda.after(this.#world.network.delay(), () => this.#arrive(tip, 0));
  }

  end(): void {
    if (!this.alive) return;
    this.alive = false;
    this.from.lose(this);
    this.to.lose(this);
  }

  #arrive(tip: Entry, waited: number): void {
    if (!this.alive) return;
    const { from, to } = this;
    if (!this.#world.network.reaches(from.node, to.node)) {
      if (waited > SILENT_MS) this.end();
      else this.#world.agenda.after(AGAIN_MS, () => this.#arrive(tip, waited + AGAIN_MS));
      return;
    }
    to.when(() => this.#take(tip));
  }

  #take(tip: Entry): void {
    // What was on its way when the standby was cut off is thrown away.
    if (!this.alive) return;
    if (!contains(tip, this.to.tip)) throw new Error("a standby would lose what it has");
    this.to.receive(tip);
    this.#world.agenda.after(this.#world.network.delay(), () => this.#confirm(tip.position));
    this.#under = false;
    this.pump();
  }

  #confirm(position: number): void {
    const { from, to } = this;
    if (!this.#world.network.reaches(from.node, to.node)) {
      if (this.alive) this.#world.agenda.after(AGAIN_MS, () => this.#confirm(position));
      return;
    }
    from.when(() => {
      this.confirmed = Math.max(this.confirmed, position);
      from.release();
    });
  }
}
