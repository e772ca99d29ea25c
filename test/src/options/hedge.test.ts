import { EVERY_OPTION } from "../../../src/options/every-option.ts";
import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { checkedOptions, parseHedge } from "../../../src/options/call.ts";
import { QUERY_KEYS } from "../../../src/options/generated/keys.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import { RetryStrategy } from "../../../src/call/rules/retry-strategy.ts";
import { problemsOf } from "../../support/problems.ts";

function resolve(hedge: unknown, execution: unknown = {}): unknown {
  const endpoints = [{ id: "a", role: "primary", connector: scripted() }];
  return resolveOptions({ endpoints, hedge, execution }, EVERY_OPTION).settings.hedge;
}

function refusals(work: () => unknown): string[] {
  return problemsOf(work).map((p) => `${p.path}: ${p.allowed}`);
}

describe("hedge", () => {
  test("is off by default", () => {
    expect([undefined, false].map((hedge) => resolve(hedge))).toEqual([undefined, undefined]);
  });

  test("takes a fixed time, or the p95 with a floor of 5 ms", () => {
    expect(resolve({ afterMs: 40 })).toEqual({ afterMs: 40 });
    expect(resolve({ after: "p95" })).toEqual({ after: "p95", minMs: 5 });
    expect(resolve({ after: "p95", minMs: 20 })).toEqual({ after: "p95", minMs: 20 });
  });

  test.each([
    [true, "hedge: an object"],
    [{}, 'hedge: { afterMs }, { after: "p95" } or false'],
    [{ after: "p99" }, "hedge.after: one of p95"],
    [{ after: "p95", afterMs: 5 }, "hedge.after: no value with afterMs"],
    [{ minMs: 5 }, "hedge.after: p95 with minMs"],
    [{ afterMs: 5, minMs: 5 }, "hedge.after: p95 with minMs"],
    [{ afterMs: 5, beforeMs: 5 }, "hedge.beforeMs: one of afterMs, after, minMs"],
  ])("refuses %j", (hedge, problem) => {
    expect(refusals(() => resolve(hedge))).toEqual([problem]);
    const perCall = refusals(() => checkedOptions({ hedge } as never, QUERY_KEYS));
    expect(perCall).toEqual([`options.${problem}`]);
  });

  test("is rejected if the retry strategy allows only one attempt", () => {
    const execution = { retry: RetryStrategy.none() };
    expect(refusals(() => resolve({ afterMs: 5 }, execution))[0]).toMatch(/^hedge: false when/);
    expect(refusals(() => resolve(false, execution))).toEqual([]);
  });

  test("has the same forms and defaults as a per-call option", () => {
    const retry = RetryStrategy.exponential();
    expect(parseHedge(undefined, retry)).toBe(undefined);
    expect(parseHedge(false, retry)).toBe(false);
    expect(parseHedge({ afterMs: 40 }, retry)).toEqual({ afterMs: 40 });
    expect(parseHedge({ after: "p95" }, retry)).toEqual({ after: "p95", minMs: 5 });
  });
});
