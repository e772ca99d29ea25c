/** Holds weak references to the objects of the cases, and tells which are still reachable. */

import type { Watch } from "./lifetimes.ts";

/** The one object that has to stay. It shows that a leak would be seen. */
export const CONTROL = "control: Object";

export class Watcher {
  readonly #references: { readonly name: string; readonly reference: WeakRef<object> }[] = [];
  readonly control: object = this.of("control")({});

  of(name: string): Watch {
    return (thing) => {
      const reference = new WeakRef(thing);
      this.#references.push({ name: `${name}: ${thing.constructor.name}`, reference });
      return thing;
    };
  }

  /** Call it right after a collection: a target stays alive until the end of the task that has read it. */
  reachable(): string[] {
    return this.#references.filter(({ reference }) => reference.deref()).map(({ name }) => name);
  }
}
