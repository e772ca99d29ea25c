/** Who reaches whom, and how long it takes. Servers and coordinators are its nodes, by number. */

import type { Random } from "../../../../src/ports/runtime.ts";
import { between } from "./world.ts";

/** So many messages take longer than anybody waits. */
const LATE_RATIO = 0.003;

export class Network {
  readonly #random: Random;
  readonly #cut = new Set<number>();

  constructor(random: Random) {
    this.#random = random;
  }

  reaches(one: number, other: number): boolean {
    return this.#cut.size === 0 || !this.#cut.has(pair(one, other));
  }

  cut(one: number, other: number): void {
    if (one !== other) this.#cut.add(pair(one, other));
  }

  join(one: number, other: number): void {
    this.#cut.delete(pair(one, other));
  }

  joinAll(): void {
    this.#cut.clear();
  }

  delay(): number {
    const usual = between(this.#random, 0.1, 0.9);
    return this.#random() < LATE_RATIO ? usual + between(this.#random, 5, 120) : usual;
  }
}

function pair(one: number, other: number): number {
  return one < other ? one * 64 + other : other * 64 + one;
}
