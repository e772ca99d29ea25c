/**
 * Formats numbers, durations, lists and times for display.
 *
 * @module
 */

import { elapsed } from "../../adapters/shared/api-format/servers.ts";

/** One decimal place below 10, otherwise none: `3.1`, `12`, `1,204`. */
export function short(value: number): string {
  return value !== 0 && value < 9.95 ? value.toFixed(1) : whole(value);
}

/** Formats an integer: `0`, `1,204`. */
export function whole(value: number): string {
  return Math.round(value).toLocaleString("en");
}

/** `12 ms`, `1.2 s`, `3 min`. */
export function duration(ms: number): string {
  if (ms < 999.5) return `${short(ms)} ms`;
  return ms < 9_950 ? `${short(ms / 1_000)} s` : elapsed(ms);
}

/** `1 call`, `12 calls`. */
export function count(number: number, noun: string): string {
  return `${whole(number)} ${noun}${number === 1 ? "" : "s"}`;
}

/** Formats an alert's value with at most two decimal places and no unit. */
export function alertValue(value: number): string {
  return String(Number(value.toFixed(2)));
}

/** `a`, `a and b`, `a, b and c`. */
export function list(names: readonly string[]): string {
  return new Intl.ListFormat("en-GB").format(names);
}

/** `31 Dec 2026, 14:03:07`, in the browser's time zone. */
export function clock(at: number): string {
  return new Date(at).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });
}
