/**
 * Decodes binary float8 values to the same numbers as the text format, which the server rounds if `extra_float_digits`
 * is below 1. The server does not report changes of that setting, so the driver sends a SHOW with each statement that
 * requests binary floats. If a function changes the setting during the statement, the change is not detected.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { int32At, malformed } from "../../protocol/backend.ts";
import type { OutputSettings } from "../date-styles.ts";
import type { ValueReader } from "./text-format.ts";

/** SHOW takes no snapshot, and needs no privilege. */
export const SHOW_FLOAT_DIGITS = "show extra_float_digits";
/**
 * The number of floats in a result at which the binary format becomes worth the extra SHOW. The SHOW takes about 15 µs,
 * as long as 200 floats in the text format.
 */
export const MIN_BINARY_FLOATS = 300;
/** The assumed number of elements in a float array (our choice). */
export const FLOATS_PER_ARRAY = 10;
/** The significant digits of a float8 in the text format when `extra_float_digits` is 0 (C's `DBL_DIG`). */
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

/**
 * Rounds to `digits` significant digits like PostgreSQL's `float8out` (`%.*g`), which rounds a tie to the even digit.
 * `toPrecision` alone would round a tie away from zero.
 */
function rounded(value: number, digits: number): number {
  if (value === 0 || !Number.isFinite(value)) return value;
  // oxlint-disable-next-line oxc/number-arg-out-of-range -- the limit is 100 since ECMAScript 2018
  const exact = value.toExponential(100), cut = exact.indexOf(".") + digits;
  const kept = exact.slice(0, cut), exponent = /^50*(e.*)/.exec(exact.slice(cut))?.[1];
  const isDown = exponent !== undefined && /[02468]\.?$/.test(kept);
  return Number(isDown ? kept + exponent : value.toPrecision(digits));
}
