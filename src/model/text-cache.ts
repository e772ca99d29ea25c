/**
 * A cache by the text of a statement. It has two generations: when the newer one is full, the older one is dropped, and an
 * entry that is read moves to the newer one. So a hit costs one lookup, and texts that never repeat cannot displace those
 * that do. Removing a `Map`'s oldest entry instead takes time in proportion to the entries that were removed before it.
 *
 * @module
 */

/** Longer texts are kept apart, so that they displace no others. An insert of 1,000 rows with 15 parameters each is shorter. */
export const MAX_USUAL_TEXT = 131_072;
/**
 * The weight of about 3,000 short texts, or of 500 with 2,000 characters (our choice). It is also the most characters that
 * a cache keeps of all texts beyond `MAX_USUAL_TEXT`: an insert of 65,535 parameters has about half as many.
 */
export const MAX_CACHED_WEIGHT = 1_048_576;

const LONG_TEXT = 256;

/** Stands for the memory that a text takes, with all that is kept of it. */
export function weightOf(text: string): number {
  return text.length + 256;
}

/** Keeps the most recently used texts up to `maxWeight`, and at most as many again. */
export class TextCache<V> {
  readonly #maxWeight: number;
  #newer = new Map<string, V>();
  #older: Map<string, V> | undefined;
  #weight = 0;
  /** The last long text of each length. Its hash is known; that of a text which was just built takes longer than to compare both. */
  #byLength: Map<number, string> | undefined;
  /** The texts beyond `MAX_USUAL_TEXT`, oldest first. */
  #bulky: Map<string, V> | undefined;

  constructor(maxWeight: number = MAX_CACHED_WEIGHT) {
    this.#maxWeight = maxWeight;
  }

  get(text: string): V | undefined {
    if (text.length > MAX_USUAL_TEXT) return this.#bulky?.get(text);
    const same = text.length < LONG_TEXT ? undefined : this.#byLength?.get(text.length);
    const recent = this.#newer.get(same === text ? same : text);
    if (recent !== undefined) return recent;
    const old = this.#older?.get(text);
    if (old !== undefined) this.set(text, old);
    return old;
  }

  set(text: string, value: V): void {
    if (text.length > MAX_USUAL_TEXT) return this.#setBulky(text, value);
    const { size } = this.#newer;
    if (this.#newer.set(text, value).size === size) return;
    if (text.length >= LONG_TEXT) {
      this.#byLength ??= new Map();
      this.#byLength.set(text.length, text);
    }
    this.#weight += weightOf(text);
    if (this.#weight <= this.#maxWeight) return;
    this.#older = this.#newer;
    this.#newer = new Map();
    this.#byLength = undefined;
    this.#weight = 0;
  }

  #setBulky(text: string, value: V): void {
    if (text.length > MAX_CACHED_WEIGHT) return;
    const bulky = this.#bulky ??= new Map<string, V>();
    let length = 0;
    for (const kept of [...bulky.set(text, value).keys()].reverse()) {
      length += kept.length;
      if (length > MAX_CACHED_WEIGHT) bulky.delete(kept);
    }
  }

  delete(text: string): void {
    this.#bulky?.delete(text);
    this.#newer.delete(text);
    this.#older?.delete(text);
  }

  clear(): void {
    this.#newer.clear();
    this.#bulky = undefined;
    this.#older = undefined;
    this.#byLength = undefined;
    this.#weight = 0;
  }
}
