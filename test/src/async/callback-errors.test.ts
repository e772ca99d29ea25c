/** The errors of an application's callbacks that no caller can receive. */

import { describe, expect, test, vi } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { server } from "../../support/stage/mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";

/** Runs statements on a client with these options, and returns its warnings. */
async function linesOf(options: Partial<HoldfastOptions>, statements = 1): Promise<string[]> {
  const lines: string[] = [];
  const runtime = { ...virtualRuntime(1), warn: (line: string) => void lines.push(line) };
  const { clock } = runtime;
  const endpoints = [{ id: "a", connector: server(clock, "primary") }];
  const db = createHoldfastOn(runtime, { endpoints, ...options });
  for (let i = 0; i < statements; i++) await clock.runUntil(db.query("select 1"));
  await clock.runUntil(db.close());
  return lines;
}

const throwing = (thrown: unknown) => (): never => {
  throw thrown;
};

describe("a callback's error", () => {
  test.each([
    ["thrown", throwing(new TypeError("bad"))],
    ["rejected", (): unknown => Promise.reject(new TypeError("bad"))],
  ])("is logged when %s, even with warnings: false", async (_, callback) => {
    expect(await linesOf({ observer: callback, warnings: false })).toEqual([
      "holdfast: an event listener failed: TypeError: bad",
    ]);
    expect(await linesOf({ logQueries: { write: callback } })).toEqual([
      "holdfast: logQueries.write failed: TypeError: bad",
    ]);
  });

  test("is logged again at its 10th and 100th time", async () => {
    const lines = await linesOf({ logQueries: { write: throwing("bad") } }, 150);
    expect(lines.map((line) => line.split("failed")[1])).toEqual([
      ": bad",
      " 10 times: bad",
      " 100 times: bad",
    ]);
  });

  test.each([
    new Error("cannot reach postgres://app:s3cret@db/shop"),
    new Error("cannot use host=db password='s3cret too' user=app"),
    new Error('cannot use {"password":"s3cret"}'),
    new Error("Failed query: select $1\nparams: s3cret"),
    Object.assign(new Error("bad", { cause: new Error("s3cret") }), { parameters: ["s3cret"] }),
    { token: "s3cret" },
  ])("is logged without its secrets: %s", async (thrown) => {
    const lines = await linesOf({ observer: throwing(thrown) });
    expect(lines).toHaveLength(1);
    expect(lines[0]).not.toMatch(/s3cret|too/);
  });

  test("is logged even if it cannot be read", async () => {
    const thrown = Object.defineProperty(new Error(), "message", { get: throwing("worse") });
    expect(await linesOf({ observer: throwing(thrown) })).toHaveLength(1);
  });
});

test("callbacks that succeed cause no line", async () => {
  const callback = vi.fn<() => unknown>(async () => {});
  expect(await linesOf({ observer: callback, logQueries: { write: callback } })).toEqual([]);
  expect(callback).toHaveBeenCalled();
});
