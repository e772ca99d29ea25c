/**
 * Unique, time-ordered ids (UUID version 7).
 *
 * The ids are keys in the table that records exactly-once writes. Random keys would each change a different index page,
 * and PostgreSQL's full-page writes after a checkpoint would then produce ten times as much WAL.
 *
 * @module
 */

import { epochMs, randomUuid } from "./prerender.ts";

/** A 48-bit time in milliseconds, and 74 random bits. */
export function uniqueId(): string {
  const time = epochMs().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUuid().slice(15)}`;
}
