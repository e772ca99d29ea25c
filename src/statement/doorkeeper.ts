/**
 * Keeps texts that run only once out of the caches (Einziger, Friedman and Manes, "TinyLFU", section 3.4.2). Caching them,
 * and collecting them as garbage later, would be a third of the client's work for each.
 *
 * @module
 */

import { MAX_USUAL_TEXT } from "../model/text-cache.ts";

/** So many texts are admitted at first sight: all that most applications have (our choice). */
const FREELY_ADMITTED = 2_048;
/** The hashes of up to 2^14 texts are remembered. */
const SLOT_BITS = 14;
/** Of a longer text, half as many characters are hashed at each end (our choice). A collision only admits a text early. */
const MAX_HASHED = 2_048;

/** One cache's. */
export class Doorkeeper {
  #admitted = 0;
  #hashes: Int32Array | undefined = undefined;

  /** For a text that is not in the cache. Beyond the first ones of usual length, a text is admitted when it comes again. */
  admits(text: string): boolean {
    const { length } = text;
    if (length <= MAX_USUAL_TEXT && ++this.#admitted <= FREELY_ADMITTED) return true;
    this.#hashes ??= new Int32Array(1 << SLOT_BITS);
    const hashes = this.#hashes;
    // FNV-1a, and a multiplication that carries its low bits to the high ones.
    let hash = 0x811c9dc5 ^ length;
    for (let at = 0; at < length; at++) {
      if (at === MAX_HASHED / 2) at = Math.max(at, length - at);
      hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
    }
    const slot = Math.imul(hash, 0x9e3779b1) >>> 32 - SLOT_BITS;
    // Two slots: two texts that alternate in one would never be admitted.
    if (hashes[slot] === hash || hashes[slot ^ 1] === hash) return true;
    hashes[slot ^ 1] = hashes[slot] ?? 0;
    hashes[slot] = hash;
    return false;
  }
}
