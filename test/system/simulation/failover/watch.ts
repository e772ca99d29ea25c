/** What must hold, whatever happens. */

import { BEGINNING, contains, type Entry } from "./log.ts";
import type { Server } from "./server.ts";

export class Breach extends Error {
  override readonly name = "Breach";
}

export class Watch {
  promotions = 0;
  acknowledged = 0;
  /** The newest acknowledged entry: all others lead to it. */
  #kept: Entry = BEGINNING;
  #lead: Server | undefined;
  #timeline = 1;
  /** By timeline. */
  readonly #leaders = new Map<number, Server>();

  begin(primary: Server): void {
    this.#lead = primary;
    this.#leaders.set(1, primary);
  }

  /** Who was promoted last. */
  get lead(): Server {
    if (this.#lead === undefined) throw new Error("Nobody has begun");
    return this.#lead;
  }

  /** Everything that was acknowledged is in what ends with it. */
  get kept(): Entry {
    return this.#kept;
  }

  promote(server: Server, timeline: number): void {
    this.promotions++;
    const other = this.#leaders.get(timeline);
    // One that was promoted by hand, and died before anybody followed it, is known to nobody.
    const isUnknown = this.isByHand && this.#kept.timeline < timeline;
    if (other !== undefined && !isUnknown) {
      throw new Breach(`${server.id} is promoted to timeline ${timeline}, as ${other.id} was`);
    }
    if (!contains(server.tip, this.#kept)) {
      throw new Breach(
        `${server.id} is promoted to timeline ${timeline} without acknowledged entry ${this.#kept.position}`,
      );
    }
    if (timeline < this.#timeline) {
      throw new Breach(`${server.id} is promoted to timeline ${timeline} after ${this.#timeline}`);
    }
    this.#leaders.set(timeline, server);
    this.#lead = server;
    this.#timeline = timeline;
    this.isByHand = false;
  }

  /** Whether a person promoted the primary: then nobody lets the one before come back as one. */
  isByHand = false;

  /** One that was promoted by hand is the primary from now on. */
  adopt(server: Server): void {
    const { timeline } = server.tip;
    if (!contains(server.tip, this.#kept)) {
      throw new Breach(
        `${server.id}, promoted by hand, is followed without acknowledged entry ${this.#kept.position}`,
      );
    }
    server.stray = false;
    this.isByHand = true;
    this.#leaders.set(timeline, server);
    this.#lead = server;
    this.#timeline = Math.max(this.#timeline, timeline);
  }

  acknowledge(server: Server, entry: Entry): void {
    this.acknowledged++;
    if (this.#leaders.get(entry.timeline) !== server) {
      throw new Breach(
        `${server.id} acknowledges in timeline ${entry.timeline}, which is not its own`,
      );
    }
    if (server !== this.#lead && !contains(this.lead.tip, entry)) {
      throw new Breach(
        `${server.id} acknowledges entry ${entry.position}, which ${this.lead.id}, the primary since, has not`,
      );
    }
    if (contains(entry, this.#kept)) this.#kept = entry;
    else if (!contains(this.#kept, entry)) {
      throw new Breach(`${server.id} acknowledges entry ${entry.position}, and another one before`);
    }
  }

  /** At the end of it. */
  settle(primary: Server): void {
    if (primary !== this.#lead) {
      throw new Breach(`${this.lead.id} was promoted, ${primary.id} leads`);
    }
    if (!contains(primary.tip, this.#kept)) {
      throw new Breach(`acknowledged entry ${this.#kept.position} is not on ${primary.id}`);
    }
  }
}
