/**
 * The columns of the RowDescription messages that a connection has read. A statement that is not prepared is described with
 * each run, and mostly by the same bytes.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { readColumnShape, type Reading, type Shape, withOwnTypes } from "./read-rows.ts";

/** The size of all messages that are kept: about a hundred of twenty columns (our choice). */
const MAX_BYTES = 65_536;

/** One connection's. */
export class ShapeCache {
  readonly #reading: Reading;
  readonly #shapes = new Map<string, Shape>();
  #bytes = 0;

  constructor(reading: Reading) {
    this.#reading = reading;
  }

  /** The columns in the RowDescription `bytes[at .. end]`. */
  read(bytes: Buffer, at: number, end: number): Shape {
    const message = bytes.toString("latin1", at + 5, end);
    let shape = this.#shapes.get(message);
    if (shape === undefined) {
      if (this.#bytes > MAX_BYTES) {
        this.#shapes.clear();
        this.#bytes = 0;
      }
      this.#shapes.set(message, shape = readColumnShape(bytes, at, this.#reading));
      this.#bytes += message.length;
    }
    return withOwnTypes(shape, this.#reading);
  }
}
