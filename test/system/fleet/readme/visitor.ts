/** A browser: it makes one request at a time, and keeps its cookie until that expires or is replaced. */

import type { Place } from "./deployment.ts";

export class Visitor {
  readonly writes: boolean;
  /** A server with this visitor's last write has so many rows at least. */
  minRows = 0;
  readonly #places: readonly Place[];
  #requests = 0;
  #cookie = "";
  #expiresAt = Infinity;

  /** Its requests go to each of the places in turn. */
  constructor(places: readonly Place[], writes: boolean) {
    this.#places = places;
    this.writes = writes;
  }

  get cookie(): string {
    return performance.now() < this.#expiresAt ? this.#cookie : "";
  }

  nextPlace(): Place {
    const place = this.#places[this.#requests++ % this.#places.length];
    if (place === undefined) throw new Error("A visitor needs a place");
    return place;
  }

  keepCookie({ headers }: Response): void {
    const header = headers.get("set-cookie");
    if (header === null) return;
    this.#cookie = header.split(";")[0] ?? "";
    this.#expiresAt = performance.now() +
      1_000 * Number(/max-age=(\d+)/i.exec(header)?.[1] ?? Infinity);
  }
}
