/**
 * Answers a query that is read piece by piece: what was asked for before each `flush`, until its `sync`.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import { nextTick } from "node:process";
import { setImmediate } from "node:timers";
import { tellColumns, tellCommand, tellRows, tellSafely } from "./messages.ts";
import type { Piece, Portal } from "./portal.ts";

/** One query's. */
export class PieceReader {
  readonly #to: EventEmitter;
  readonly #portal: Portal;
  readonly #end: () => void;
  #asked: number | undefined;
  #isDescribed = false;
  #isReading = false;
  #isSynced = false;
  #hasFailed = false;

  /** `end` is called when the next query may run. */
  constructor(to: EventEmitter, portal: Portal, end: () => void) {
    this.#to = to;
    this.#portal = portal;
    this.#end = end;
  }

  /** Asks for so many rows; 0: for all. */
  ask(rows: number): void {
    this.#asked = rows;
  }

  flush(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    // A cursor is often read in the tick in which it is made: its columns and first rows then come together.
    nextTick(() => void this.#read());
  }

  sync(): void {
    this.#isSynced = true;
    this.flush();
  }

  async #read(): Promise<void> {
    // Whoever hears an event asks for more, or ends it.
    while (
      !this.#isSynced && !this.#hasFailed && (this.#asked !== undefined || !this.#isDescribed)
    ) {
      const rows = this.#asked;
      this.#asked = undefined;
      try {
        const piece = await this.#portal.next(rows);
        tellSafely(() => this.#tell(piece, rows !== undefined));
      } catch (error) {
        this.#fail(error);
      }
    }
    this.#isReading = false;
    if (!this.#isSynced) return;
    try {
      await this.#portal.close(this.#hasFailed);
    } catch (error) {
      this.#fail(error);
    }
    // After an error, `close()` of pg-cursor waits for the next ReadyForQuery, which from a server takes a round trip.
    if (this.#hasFailed) setImmediate(this.#end);
    else this.#end();
  }

  #tell(piece: Piece, isAsked: boolean): void {
    const to = this.#to;
    if (!this.#isDescribed) {
      this.#isDescribed = true;
      if (piece.fields.length === 0) to.emit("noData", { name: "noData" });
      tellColumns(to, piece);
    }
    if (!isAsked) return;
    tellRows(to, piece.rows);
    if (piece.isLast) tellCommand(to, piece);
    else to.emit("portalSuspended", { name: "portalSuspended" });
  }

  #fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    tellSafely(() => this.#to.emit("errorMessage", error));
  }
}
