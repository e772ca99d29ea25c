/**
 * A binary heap of things that are due at some time: the earliest first, and equal ones in the order of their arrival.
 *
 * @module
 */

/** An item of the heap, which writes `place` and `turn`. */
export interface Due {
  readonly dueAt: number;
  /** Its index in the heap; -1: it is not in. */
  place: number;
  turn: number;
}

export class DueHeap<T extends Due> {
  readonly #items: T[] = [];
  #turns = 0;

  get first(): T | undefined {
    return this.#items[0];
  }

  add(item: T): void {
    item.turn = this.#turns;
    this.#turns++;
    this.#settle(item, this.#items.length);
  }

  /** The item has to be in. */
  delete(item: T): void {
    const last = this.#items.pop();
    if (last !== undefined && last !== item) this.#settle(last, item.place);
    item.place = -1;
  }

  /** Puts the item into the free place `from`, or as far above or below it as the order demands. */
  #settle(item: T, from: number): void {
    const items = this.#items;
    for (let place = from;;) {
      const parent = place > 0 ? items[(place - 1) >> 1] : undefined;
      const left = items[2 * place + 1];
      const right = items[2 * place + 2];
      const child = isBefore(right, left) ? right : left;
      const other = isBefore(item, parent) ? parent : isBefore(child, item) ? child : undefined;
      if (other === undefined) {
        items[place] = item;
        item.place = place;
        return;
      }
      const next = other.place;
      items[place] = other;
      other.place = place;
      items[next] = item;
      place = next;
    }
  }
}

function isBefore(one: Due | undefined, other: Due | undefined): boolean {
  return one !== undefined && other !== undefined &&
    (one.dueAt === other.dueAt ? one.turn < other.turn : one.dueAt < other.dueAt);
}
