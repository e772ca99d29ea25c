/**
 * `holdfast/log`: writes a client's events as structured JSON log lines.
 *
 * ```ts
 * import { toLog } from "holdfast/log";
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect("postgres://app:secret@db-a/shop", {
 *   observer: toLog({ level: "warn" }),
 * });
 * ```
 *
 * @module
 */

export type { HoldfastEvent, Observer } from "../../../mod.ts";
export type { LogLevel } from "./level.ts";
export { sentenceOf } from "./event-message.ts";
export { type LogLine, type LogOptions, toLog } from "./to-log.ts";
