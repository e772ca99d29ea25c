/** How often `recovery.promote` is called: each call is one to a provider, and a promotion takes that one seconds. */

import { expect, test } from "vitest";
import { FENCED } from "../../../src/model/server-view.ts";
import { type FailoverStage, failoverStage } from "../../support/stage/failover.ts";
import { errorOf, stage, told } from "../../support/stage/mod.ts";
import type { PromoteHook } from "../../../src/failover/state.ts";

/** Three servers and a provider that notes when it is called, and for whom. */
async function hookStage(
  promote: (call: number) => Promise<void> = () => Promise.resolve(),
): Promise<FailoverStage & { readonly calls: readonly { to: string; at: number }[] }> {
  const calls: { to: string; at: number }[] = [];
  const hook: PromoteHook = (to) => {
    calls.push({ to, at: s.clock.now() });
    return promote(calls.length);
  };
  const s = await failoverStage({
    recovery: { failover: "automatic", synchronous: 1, promote: hook },
  });
  return { ...s, calls };
}

/** The provider is done with it. */
function rise({ b, servers }: FailoverStage): void {
  servers.b.timeline = 2;
  Object.assign(b, { role: "primary", generation: 2 });
}

test("the promote hook is called once for a promotion that takes 3 s", async () => {
  const s = await hookStage();
  s.a.die();
  await s.clock.advance(3_000);
  expect(s.calls.map(({ to }) => to)).toEqual(["b"]);
  rise(s);
  await s.clock.advance(100);
  expect(s.db.stats().primary).toBe("b");
  expect(s.calls.length).toBe(1);
});

test("the promote hook is called again, at least 5 s apart, while it has no effect", async () => {
  const s = await hookStage();
  s.a.die();
  await s.clock.advance(30_000);
  expect(s.calls.length).toBeGreaterThan(2);
  const gaps = s.calls.slice(1).map(({ at }, index) => at - (s.calls[index]?.at ?? 0));
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(5_000);
});

test("a failover keeps waiting if the promote hook accepts once and rejects the repeat", async () => {
  const s = await hookStage((call) => {
    return call === 1 ? Promise.resolve() : Promise.reject(new Error("It is being promoted"));
  });
  s.a.die();
  await s.clock.advance(8_000);
  expect(s.calls.length).toBe(2);
  expect(told(s, "failover").filter((words) => words.includes("failed"))).toEqual([]);
  rise(s);
  await s.clock.advance(100);
  expect(s.db.stats().primary).toBe("b");
});

test("a failing promote hook is called three times, then its error is reported", async () => {
  const s = await hookStage(() => Promise.reject(new Error("The provider answers 403")));
  s.a.die();
  await s.clock.advance(400);
  expect(s.calls.length).toBe(3);
  expect(told(s, "failover").at(-1)).toContain("The provider answers 403");
});

test("an interrupted switchover does not bypass the promote hook", async () => {
  const s = await hookStage();
  await errorOf(s, s.db.failover("a", "b", { timeoutMs: 1_000 }));
  await s.clock.advance(4_000);
  expect(s.servers.b.asked).not.toContain("promote");
  expect(s.calls.length).toBe(1);
});

test("reconciliation lets a slow promote hook finish without aborting it", async () => {
  let aborted = 0;
  const s = await failoverStage({
    recovery: {
      failover: "automatic",
      synchronous: 1,
      promote: (_, { signal }) => {
        return new Promise((resolve) => {
          const { b } = s.servers;
          const timer = s.clock.after(4_000, () => {
            Object.assign(b.connector, { role: "primary", generation: 2 });
            Object.assign(b, { timeline: 2, upstream: "" });
            resolve();
          });
          signal.addEventListener("abort", () => {
            if (b.timeline === 1) aborted++;
            timer.cancel();
          });
        });
      },
    },
  });
  // Who began it has died after it had pointed c at b.
  const { b, c } = s.servers;
  Object.assign(b, { upstream: FENCED, synchronous: 1, names: ["c"] });
  c.upstream = b.at;
  await s.clock.advance(20_000);
  expect([s.db.stats().primary, aborted]).toEqual(["b", 0]);
});

test("without followAt, the promote hook's signal fires when the failover times out", async () => {
  const signals: AbortSignal[] = [];
  const promote: PromoteHook = (_, { signal }) => new Promise(() => void signals.push(signal));
  const s = stage({ recovery: { promote } });
  await errorOf(s, s.db.failover("a", "b", { timeoutMs: 1_000 }));
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
});
