/**
 * A cell (one value with compare-and-set) in Deno KV. The cell's version, `mark`, is the KV versionstamp.
 *
 * @module
 */

import { defaultSignal } from "../cell/abortable.ts";
import type { Cell, CellValue, Swap } from "../cell/cell.ts";
import { newerFormatError } from "../cell/stored-state.ts";
import type { DenoKvKey } from "./kv.ts";
import type { KvHandle } from "./kv-handle.ts";
import type { KvRequests } from "./kv-requests.ts";

/** The `mark` of a missing key. A real versionstamp is never empty. */
const MISSING_MARK = "";

/**
 * The value under `key`. It is stored as UTF-8 bytes because more text fits that way: Deno KV accepts 65,536 bytes, but
 * limits a string to 32,765 characters if any character is outside Latin-1.
 */
export class KvCell implements Cell {
  readonly name = "deno-kv";
  readonly #database: KvHandle;
  readonly #key: DenoKvKey;

  constructor(database: KvHandle, key: DenoKvKey) {
    this.#database = database;
    this.#key = key;
  }

  read(signal: AbortSignal = defaultSignal()): Promise<CellValue> {
    return this.#database.use(
      "to read the shared state",
      signal,
      (kv) => this.#readValue(kv, signal),
    );
  }

  swap({ mark }: CellValue, text: string, signal: AbortSignal = defaultSignal()): Promise<Swap> {
    const key = this.#key;
    const check = { key, versionstamp: mark === MISSING_MARK ? null : mark };
    const bytes = new TextEncoder().encode(text);
    return this.#database.use("to write the shared state", signal, async (kv) => {
      const done = await kv.commit(key, (write) => write.check(check).set(key, bytes), signal);
      if (!done.ok) return { swapped: false, reading: await this.#readValue(kv, signal) };
      return { swapped: true, reading: { text, mark: done.versionstamp, now: Date.now() } };
    });
  }

  async #readValue(kv: KvRequests, signal: AbortSignal): Promise<CellValue> {
    const { value: stored, versionstamp } = await kv.read(this.#key, signal);
    // A value of another type may come from a newer version, and must not be treated as missing and overwritten.
    const value = stored ?? undefined;
    if (value !== undefined && !(value instanceof Uint8Array)) throw newerFormatError(this.name);
    return {
      text: value && new TextDecoder().decode(value),
      mark: versionstamp ?? MISSING_MARK,
      now: Date.now(),
    };
  }
}
