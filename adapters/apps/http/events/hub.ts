/**
 * Buffers recent events for the event streams. In Workers, requests can share only plain data, so each stream polls
 * this buffer instead of registering a listener.
 *
 * @module
 */

import { EVENT_TYPES } from "../../../../src/model/event.ts";
import type { EventType, Holdfast, HoldfastEvent } from "../../../../mod.ts";
import type { AuditRecord } from "./audit.ts";

/** The most events in each of the two buffers (frequent and rare events). A full buffer drops its oldest event. */
const BUFFER_SIZE = 500;
/** Event types with a separate buffer. During an incident they would otherwise evict the endpoints' state changes. */
const FREQUENT: ReadonlySet<string> = new Set<EventType>([
  "connection",
  "failed",
  "hedge",
  "pool",
  "probe",
  "retry",
]);

/** An event in the form in which it is sent to subscribers. */
export interface BufferedEvent {
  readonly id: number;
  readonly type: string;
  readonly data:
    & { readonly at: number }
    & (
      | { readonly event: HoldfastEvent }
      | { readonly audit: AuditRecord }
    );
}

/** The recent client events and audit records, with increasing ids. */
export class EventHub {
  readonly #frequent: BufferedEvent[] = [];
  readonly #rare: BufferedEvent[] = [];
  #lastId = 0;

  constructor(db: Holdfast) {
    // A listener for "*" would count as the application's logger, and turn the warnings off.
    for (const type of EVENT_TYPES) {
      db.on(type, (event: HoldfastEvent) => this.#append(event.type, { at: Date.now(), event }));
    }
  }

  /** Adds an audit record as an event. */
  audit(audit: AuditRecord): void {
    this.#append("audit", { at: Date.now(), audit });
  }

  /** Returns the buffered events after `id`, oldest first. */
  after(id: number): readonly BufferedEvent[] {
    if (id >= this.#lastId) return NONE;
    return [...newer(this.#frequent, id), ...newer(this.#rare, id)]
      .sort((a, b) => a.id - b.id);
  }

  #append(type: string, data: BufferedEvent["data"]): void {
    // An id is the event's time in microseconds, so a subscriber can go on from it in another process or isolate.
    this.#lastId = Math.max(this.#lastId + 1, data.at * 1_000);
    const buffer = FREQUENT.has(type) ? this.#frequent : this.#rare;
    buffer.push({ id: this.#lastId, type, data });
    if (buffer.length > BUFFER_SIZE) buffer.shift();
  }
}

/** Returns the events after `id`. Searches from the end, because most streams are nearly up to date. */
function newer(buffer: readonly BufferedEvent[], id: number): readonly BufferedEvent[] {
  return buffer.slice(buffer.findLastIndex((event) => event.id <= id) + 1);
}

const NONE: readonly BufferedEvent[] = [];
