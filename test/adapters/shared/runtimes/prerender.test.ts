import { expect, test, vi } from "vitest";
import { newStatementPrefix } from "../../../../adapters/connectors/postgres/connection/statements/statement-cache.ts";
import {
  epochMs,
  randomRatio,
  randomUuid,
} from "../../../../adapters/shared/runtimes/prerender.ts";

function replace(owner: object, name: string, value: () => unknown): Disposable {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true });
  return {
    [Symbol.dispose]() {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, before);
    },
  };
}

test("the time is right and random values are distinct, without a call of Next.js's wrappers", () => {
  const { now } = Date, wrapper = vi.fn<() => void>();
  using wrappers = new DisposableStack();
  wrappers.use(replace(Date, "now", wrapper));
  wrappers.use(replace(Math, "random", wrapper));
  wrappers.use(replace(crypto, "randomUUID", wrapper));
  wrappers.use(replace(crypto, "getRandomValues", wrapper));
  const times = [now(), epochMs(), now()];
  const values = Array.from(
    { length: 100 },
    () => [randomRatio(), randomUuid(), newStatementPrefix()] as const,
  );
  wrappers.dispose();
  expect(wrapper).not.toHaveBeenCalled();
  expect(times).toEqual(times.toSorted((a, b) => a - b));
  expect(new Set(values.flat()).size).toBe(300);
  expect(new Set(values.map(([ratio]) => Math.floor(ratio * 2)))).toEqual(new Set([0, 1]));
});

test("a clock that a test has replaced is used", () => {
  using _ = replace(Date, "now", () => 7);
  expect(epochMs()).toBe(7);
});
