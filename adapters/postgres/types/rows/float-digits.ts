/**
 * A float8 in the binary format has all its digits, but with `extra_float_digits` below 1 its text is rounded. The server
 * does not report that setting. So it is asked in the request of each statement whose floats come in the binary format, which
 * only pays for many of them. What that very statement sets inside a function is not seen.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { int32At, malformed } from "../../protocol/backend.ts";
import type { OutputSettings } from "../date-styles.ts";
import type { ValueReader } from "./text-format.ts";

/** It takes no snapshot, and needs no privilege. */
export const SHOW_FLOAT_DIGITS = "show extra_float_digits";
/** So many floats save more than the question costs: about 15 µs, or the texts of 200. */
export const MIN_BINARY_FLOATS = 300;
/** What an array of floats counts for (our choice). */
export const FLOATS_PER_ARRAY = 10;
/** `DBL_DIG` */
const DIGITS = 15;

const bits = /* @__PURE__ */ new DataView(new ArrayBuffer(8));

export function float8Reader(settings: OutputSettings): ValueReader {
  return (bytes: Buffer, from, to) => {
    if (to !== from + 8) throw malformed();
    bits.setInt32(0, int32At(bytes, from));
    bits.setInt32(4, int32At(bytes, from + 4));
    const value = bits.getFloat64(0), extra = settings.extraFloatDigits ?? 1;
    return extra > 0 ? value : rounded(value, Math.max(1, DIGITS + extra));
  };
}

/** As `%.*g` in `float8out`: a tie goes to the even digit, where `toPrecision` takes the larger one. */
function rounded(value: number, digits: number): number {
  if (value === 0 || !Number.isFinite(value)) return value;
  // oxlint-disable-next-line oxc/number-arg-out-of-range -- the limit is 100 since ECMAScript 2018
  const exact = value.toExponential(100), cut = exact.indexOf(".") + digits;
  const kept = exact.slice(0, cut), exponent = /^50*(e.*)/.exec(exact.slice(cut))?.[1];
  const isDown = exponent !== undefined && /[02468]\.?$/.test(kept);
  return Number(isDown ? kept + exponent : value.toPrecision(digits));
}
