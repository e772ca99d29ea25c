/**
 * The short mode, in which CI runs the tests (like `go test -short`). CONTRIBUTING.md lists what it leaves out.
 *
 * @module
 */

import process from "node:process";

export const IS_SHORT: boolean = process.env["HOLDFAST_SHORT"] === "1";

/** How many seeds of a slow simulation or property are played: all, or a fifth in the short mode. */
export function seedCount(all: number): number {
  return IS_SHORT ? Math.ceil(all / 5) : all;
}
