/** What a handler of errors uses: `findHoldfastError`, `retryLater`, and the types after `isHoldfastError`. */

import { expect, expectTypeOf, test } from "vitest";
import {
  AmbiguousWriteError,
  ClosedError,
  findHoldfastError,
  HoldfastError,
  isHoldfastError,
  UnavailableError,
} from "../../mod.ts";
import { withCallerStack } from "../../src/async/caller-stack.ts";

test("the outermost holdfast error is found, because only it describes the whole call", () => {
  const error = new AmbiguousWriteError("lost", { cause: new UnavailableError("down") });
  expect(findHoldfastError(error)).toBe(error);
  expect(findHoldfastError(new Error("a", { cause: { cause: error } }))).toBe(error);
});

test("a ClosedError gives way to its cause only if it says that nothing ran", () => {
  const cause = new UnavailableError("lost");
  expect(findHoldfastError(new ClosedError("gone", { cause }))).toBe(cause);
  for (const facts of [{}, { cause: new Error("a") }, { cause, executed: "unknown" as const }]) {
    expect(findHoldfastError(new ClosedError("gone", facts))?.code).toBe("CLOSED");
  }
});

test("nothing is found in other values, or in circular causes", () => {
  const circular = new Error("a");
  circular.cause = circular;
  for (const thrown of [undefined, null, "text", { code: "QUERY" }, new Error("a"), circular]) {
    expect(findHoldfastError(thrown)).toBeUndefined();
  }
});

test.each(
  ["UNAVAILABLE", "CIRCUIT_OPEN", "NO_PRIMARY", "EXHAUSTED", "DEADLINE", "CONFLICT"] as const,
)("%s has retryLater only if nothing ran and the configuration is right", (code) => {
  expect(new HoldfastError(code, "").retryLater).toBe(true);
  expect(new HoldfastError(code, "", { executed: "unknown" }).retryLater).toBe(false);
  expect(new HoldfastError(code, "", { executed: "yes" }).retryLater).toBe(false);
  expect(new HoldfastError(code, "", { kind: "misconfigured" }).retryLater).toBe(false);
});

test("retryLater follows a corrected `executed`, also in the copy for a second caller", () => {
  const error = new UnavailableError("down");
  const copy = Object.assign(withCallerStack(withCallerStack(error))!, { executed: "unknown" });
  expect([error.retryLater, findHoldfastError(copy)?.retryLater]).toEqual([true, false]);
});

test("the fields of a class compile after isHoldfastError", () => {
  type Name = string | undefined | false;
  expectTypeOf((e: unknown) => isHoldfastError(e) && e.code === "QUERY" && e.constraint)
    .returns.toEqualTypeOf<Name>();
  expectTypeOf((e: Error) => isHoldfastError(e) && e.code === "OPTION" && e.problems?.[0]?.path)
    .returns.toEqualTypeOf<Name>();
  expectTypeOf((call: Promise<never>) => call.catch((e) => isHoldfastError(e) && e.constraint))
    .returns.resolves.toEqualTypeOf<Name>();
});

test("isHoldfastError still narrows to HoldfastError and away from it", () => {
  expectTypeOf((e: HoldfastError | string) => isHoldfastError(e) ? e.attempts : e)
    .returns.toEqualTypeOf<number | string>();
  expectTypeOf((e: UnavailableError | { rows: 1 }) => isHoldfastError(e) ? e.name : e.rows)
    .returns.toEqualTypeOf<"UnavailableError" | 1>();
  expectTypeOf((all: unknown[]) => all.filter(isHoldfastError))
    .returns.toEqualTypeOf<HoldfastError[]>();
  expectTypeOf(<T>(e: T): number => isHoldfastError(e) ? e.attempts : 0).toBeFunction();
  expectTypeOf(<T>(e: T | HoldfastError, other: T): T => isHoldfastError(e) ? other : e)
    .toBeFunction();
});
