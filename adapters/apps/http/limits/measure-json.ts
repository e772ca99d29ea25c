/**
 * Measures a JSON text without parsing it. A megabyte takes 1 MB once it is parsed if it is one string, and 50 MB if it
 * is nested objects.
 *
 * @module
 */

/** What a JSON text will be once it is parsed. */
export interface JsonMeasure {
  /** The nesting depth of arrays and objects. */
  readonly depth: number;
  /** An estimate of its memory. */
  readonly bytes: number;
}

/** The bytes that each part takes, rounded up from the heap of Node 26. Workers have shorter pointers, and need less. */
const BYTES = {
  character: 2,
  /** An array or an object. */
  container: 64,
  /** A value after a comma: its pointer, and the header of a string or a number. */
  value: 24,
  /** A key that no earlier object had after the same keys: V8 makes a hidden class or a dictionary entry for it. */
  newKey: 128,
  /** A key that may be an array index: V8 makes a list of up to 35 elements for a single one. */
  indexKey: 304,
} as const;

/** From 128 keys on, V8 makes each object a dictionary with its own copy of the keys. This also bounds the search. */
const MAX_KNOWN_KEYS = 127;

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/** Measures the text up to the place where it is deeper than `maxDepth`. The text need not be valid. */
export function measureJson(text: string, maxDepth: number): JsonMeasure {
  const keys = new KeyCosts();
  let bytes = text.length * BYTES.character, depth = 0, deepest = 0;
  let stringStart = 0, stringEnd = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) {
      stringStart = at + 1;
      at = endOfString(text, at);
      stringEnd = at;
    } else if (code === COMMA) bytes += BYTES.value;
    else if (code === COLON) {
      bytes += keys.add(text, stringStart, stringEnd);
      // An invalid text may have many colons after one long string.
      stringStart = stringEnd;
    } else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
      bytes += BYTES.container;
      deepest = Math.max(deepest, ++depth);
      if (deepest > maxDepth) break;
      if (code === OPEN_OBJECT) keys.beginObject();
    } else if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) {
      depth--;
      if (code === CLOSE_OBJECT) keys.endObject();
    }
  }
  return { depth: deepest, bytes };
}

/** A key, and the keys that have followed it, as V8's hidden classes record them. */
interface KnownKey {
  readonly key: string;
  readonly next: KnownKey[];
}

/** Tells the keys that rows share from those that take memory of their own. */
class KeyCosts {
  readonly #first: KnownKey[] = [];
  readonly #ofOuterObjects: (KnownKey[] | undefined)[] = [];
  /** `undefined` once the object has a key that could not be recorded. */
  #next: KnownKey[] | undefined;
  #known = 0;

  beginObject(): void {
    this.#ofOuterObjects.push(this.#next);
    this.#next = this.#first;
  }

  endObject(): void {
    this.#next = this.#ofOuterObjects.pop();
  }

  /** Adds the key between two places of the text to the open object, and returns its bytes. */
  add(text: string, start: number, end: number): number {
    if (mayBeginIndex(text.charCodeAt(start))) return BYTES.indexKey;
    const candidates = this.#next;
    if (candidates === undefined) return BYTES.newKey;
    for (const { key, next } of candidates) {
      if (!isAt(key, text, start, end)) continue;
      this.#next = next;
      return 0;
    }
    this.#next = this.#known++ < MAX_KNOWN_KEYS ? [] : undefined;
    if (this.#next) candidates.push({ key: text.slice(start, end), next: this.#next });
    return BYTES.newKey;
  }
}

/** For short keys this is faster than `startsWith`, or than a slice and a `Map`. */
function isAt(key: string, text: string, start: number, end: number): boolean {
  if (key.length !== end - start) return false;
  for (let at = 0; at < key.length; at++) {
    if (key.charCodeAt(at) !== text.charCodeAt(start + at)) return false;
  }
  return true;
}

/** A backslash may begin the escape of a digit. */
function mayBeginIndex(code: number): boolean {
  return (code >= 0x30 && code <= 0x39) || code === BACKSLASH;
}

/** Up to this length a loop finds the end of a string faster than `indexOf`. */
const SHORT_STRING = 32;

function endOfString(text: string, start: number): number {
  let at = start + 1;
  for (const last = start + SHORT_STRING; at < last; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at;
    if (code === BACKSLASH) at++;
  }
  for (at = text.indexOf('"', at); at !== -1; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(at - backslashes - 1) === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}
