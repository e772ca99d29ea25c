/**
 * A first-in, first-out queue whose items can also leave from the middle.
 *
 * A Set can do the same, but it hashes every item, and copies itself again and again as its front
 * is removed: with 90 callers in the queue that was 1.5 µs per query.
 *
 * @module
 */

/** With fewer empty places at the front than this, it is not worth moving the others up. */
const MIN_GAP = 64;

/** A queue. No item is in it twice. */
export class Queue<T extends object> {
  #places: (T | undefined)[] = [];
  #front = 0;

  get size(): number {
    return this.#places.length - this.#front;
  }

  /** Adds an item at the end. */
  add(item: T): void {
    this.#places.push(item);
  }

  /** The item at a place, from 0. */
  at(place: number): T | undefined {
    return this.#places[this.#front + place];
  }

  /** Removes and returns the item that has waited longest. */
  take(): T | undefined {
    const first = this.#places[this.#front];
    if (first === undefined) return undefined;
    this.#places[this.#front] = undefined;
    this.#front++;
    // At least half of the places are empty then, so each item is moved once at most, on average.
    if (this.#front >= MIN_GAP && this.#front * 2 >= this.#places.length) {
      this.#places.splice(0, this.#front);
      this.#front = 0;
    }
    return first;
  }

  /**
   * Removes an item from any place; `false` if it is not there. The longer it has waited, the less
   * that costs.
   */
  delete(item: T): boolean {
    const at = this.#places.indexOf(item, this.#front);
    if (at === this.#front) this.take();
    else if (at >= 0) this.#places.splice(at, 1);
    return at >= 0;
  }

  /** Removes the item at a place near the front: those before it move back. */
  deleteAt(place: number): void {
    for (let at = this.#front + place; at > this.#front; at--) {
      this.#places[at] = this.#places[at - 1];
    }
    this.take();
  }

  /** Removes and returns the item at a place counted from the end, from 0. */
  takeFromEnd(place: number): T | undefined {
    return place < this.size ? this.#places.splice(-1 - place, 1)[0] : undefined;
  }

  /** Adds an item before the first one for which `isLater` is true, or at the end. */
  insert(item: T, isLater: (other: T) => boolean): void {
    const at = this.#places.findIndex((other) => other !== undefined && isLater(other));
    if (at < 0) this.add(item);
    else this.#places.splice(at, 0, item);
  }

  /** Equal items keep their order. */
  sort(compare: (a: T, b: T) => number): void {
    this.#places = this.clear().toSorted(compare);
  }

  /** Removes and returns all items, in the order in which they came. */
  clear(): readonly T[] {
    const left = this.#places.filter((item) => item !== undefined);
    this.#places = [];
    this.#front = 0;
    return left;
  }
}
