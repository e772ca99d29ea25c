/**
 * Parses numbers directly from bytes, with the same results as `Number()`, which is the fallback for unusual forms.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { readString } from "./strings.ts";
import { MINUS, POINT, ZERO } from "./ascii.ts";

/** The powers of ten that a double holds exactly. */
const POWERS = /* @__PURE__ */ Float64Array.from({ length: 23 }, (_, i) => Number(`1e${i}`));
/** 2^27 + 1: splits a double into halves whose products are exact (Dekker 1971). */
const SPLITTER = 134_217_729;

export function readInteger(bytes: Buffer, from: number, to: number): number {
  const first = bytes[from] === MINUS ? from + 1 : from;
  if (to <= first || to - first > 9) return readFloat(bytes, from, to);
  let value = 0;
  for (let at = first; at < to; at++) {
    const digit = (bytes[at] as number) - ZERO;
    if (digit < 0 || digit > 9) return readFloat(bytes, from, to);
    value = value * 10 + digit;
  }
  return first === from ? value : -value;
}

export function readFloat(bytes: Buffer, from: number, to: number): number {
  const first = bytes[from] === MINUS ? from + 1 : from;
  // `high` collects the first nine significant digits, and `low` up to nine more.
  let high = 0, low = 0, lowDigits = 0, point = to - 1, at = first;
  for (; at < to; at++) {
    const digit = (bytes[at] as number) - ZERO;
    if (digit < 0 || digit > 9) {
      if (digit !== POINT - ZERO || point <= at) break;
      point = at;
    } else if (high < 100_000_000) high = high * 10 + digit;
    else if (++lowDigits <= 9) low = low * 10 + digit;
    else break;
  }
  const scale = to - 1 - point;
  if (at === to && at > first && scale < POWERS.length) {
    const value = quotient(high * (POWERS[lowDigits] as number), low, POWERS[scale] as number);
    if (value >= 0) return first === from ? value : -value;
  }
  return Number(readString(bytes, from, to));
}

/**
 * Computes `(high + low) / power` as the nearest double, without intermediate rounding errors. The arguments must be
 * exact. Returns -1 if the result is too close to halfway between two doubles to decide.
 */
function quotient(high: number, low: number, power: number): number {
  const sum = high + low, estimate = sum / power;
  // If `sum` is exact, a single division gives the correctly rounded result (Clinger 1990).
  if (sum <= Number.MAX_SAFE_INTEGER) return estimate;
  const a = upperHalf(estimate), b = estimate - a, c = upperHalf(power), d = power - c;
  const product = estimate * power, productError = a * c - product + a * d + b * c + b * d;
  const correction = (high - product + low - productError) / power;
  const value = estimate + correction * 1.000001;
  return value === estimate + correction * 0.999999 ? value : -1;
}

function upperHalf(value: number): number {
  const scaled = value * SPLITTER;
  return scaled - (scaled - value);
}
