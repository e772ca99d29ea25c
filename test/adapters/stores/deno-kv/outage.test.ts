/** Deno repeats a failed request to a remote KV until it succeeds, and nothing can cancel it. */

import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { type DenoKv, denoKvStore } from "../../../../adapters/stores/deno-kv/mod.ts";
import { CLUSTER_DEFAULTS } from "../../../../src/model/cluster-rules.ts";
import type { StoreTerms } from "../../../../src/ports/store.ts";
import { DenoChild } from "./child.ts";
import { lazyKv } from "./lazy-kv.ts";
import { report } from "./place.ts";
import { RemoteKv } from "./remote-kv.ts";

describe("on real Deno with a remote KV", () => {
  test.each(
    [
      ["answers 503", ["snapshot_read", "atomic_write"], "snapshot_read"],
      ["refuses connections", undefined, "snapshot_read"],
      ["fails only commits", ["atomic_write"], "atomic_write"],
    ] as const,
  )("while it %s, syncs leave one request behind, and then succeed", async (_, failing, method) => {
    await using kv = new RemoteKv();
    await kv.start();
    const deno = new DenoChild({
      file: "./member.ts",
      args: [kv.url],
      flags: ["--unstable-kv", "--allow-net=127.0.0.1", "--allow-env"],
      env: { DENO_KV_ACCESS_TOKEN: "token" },
    });
    onTestFinished(() => deno.kill());
    await deno.ask("sync", report("one", 1, { a: "up" }));
    Object.assign(kv.served, { snapshot_read: 0, atomic_write: 0 });
    if (failing) kv.failing = failing;
    else await kv.stop();
    for (let seq = 2; seq < 10; seq++) {
      const { error } = await deno.order("syncWithin", 100, report("one", seq, { a: "up" }));
      expect(error).toMatchObject({ code: "STORE" });
    }
    kv.failing = [];
    await kv.start();
    await deno.ask("sync", report("one", 10, { a: "up" }));
    // Deno exits when its last request has ended.
    await deno.end();
    expect(kv.served[method], "the one left behind, and the last sync's").toBeLessThanOrEqual(2);
  });
});

/** A KV whose reads take their value at once, and are answered when the test says so. */
function slowKv() {
  const inner = lazyKv();
  const unanswered: (() => void)[] = [];
  const state = { isSlow: true, commits: 0 };
  const kv: DenoKv = {
    async get(key) {
      const entry = await inner.get(key);
      if (state.isSlow) await new Promise<void>((answer) => unanswered.push(answer));
      return entry;
    },
    atomic() {
      state.commits++;
      return inner.atomic();
    },
  };
  const recover = (): void => {
    state.isSlow = false;
    for (const answer of unanswered.splice(0)) answer();
  };
  return { kv, inner, unanswered, state, recover };
}

describe("on a simulated KV", () => {
  afterEach(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
    vi.unstubAllGlobals();
  });
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const SOME = report("one", 1, { a: "up" });
  const LEASE = { name: "prober", holder: "one", ttlMs: 60_000 };

  /** Starts the calls, and lets their time run out. */
  async function timeOut(calls: (terms: StoreTerms) => Promise<unknown>[]): Promise<void> {
    const limit = new AbortController();
    const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(limit.signal);
    const ends = Promise.allSettled(
      calls({ rules: CLUSTER_DEFAULTS, random: 0, signal: limit.signal }),
    );
    await turn();
    limit.abort();
    timeout.mockRestore();
    for (const end of await ends) expect(end).toMatchObject({ reason: { code: "STORE" } });
  }

  test("stores on one handle leave one read for each key, and write nothing after their time", async () => {
    const { kv, unanswered, state, recover } = slowKv();
    const stores = [kv, Promise.resolve(kv), () => kv].map((one) => denoKvStore({ kv: one }));
    for (let round = 0; round < 5; round++) {
      await timeOut((terms) =>
        stores.flatMap((store) => [
          store.sync(SOME, terms),
          store.command({ type: "isolate", endpoint: "a" }),
          store.lease(LEASE),
          store.unlease(LEASE),
        ])
      );
    }
    expect(unanswered, "the state, the lease and its token").toHaveLength(3);
    recover();
    await turn();
    expect(state.commits).toBe(0);
    expect(await stores[0]?.lease({ ...LEASE, holder: "other" })).toMatchObject({ held: true });
  });

  test("a sync does not get the answer to a read from before it began", async () => {
    const { kv, inner, recover } = slowKv();
    const operator = denoKvStore({ kv: inner });
    await operator.sync(SOME);
    // A report that the store knows writes nothing, so no conflict would reveal an old value.
    const early = denoKvStore({ kv }).sync(SOME);
    await turn();
    await operator.command({ type: "isolate", endpoint: "a" });
    const late = denoKvStore({ kv }).sync(SOME);
    await turn();
    recover();
    expect((await early).endpoints).toMatchObject([{ phase: "closed" }]);
    expect((await late).endpoints).toMatchObject([{ phase: "isolated" }]);
  });

  test("on a healthy KV, concurrent commands of ten stores are all stored, and one gets the lease", async () => {
    const kv = lazyKv();
    const stores = Array.from({ length: 10 }, () => denoKvStore({ kv }));
    await Promise.all(stores.map((one, i) => one.command({ type: "isolate", endpoint: `e${i}` })));
    const { endpoints } = await denoKvStore({ kv }).sync(SOME);
    expect(endpoints.filter(({ phase }) => phase === "isolated")).toHaveLength(10);
    const leases = await Promise.all(
      stores.map((one, i) => one.lease({ ...LEASE, holder: `${i}` })),
    );
    expect(leases.filter(({ held }) => held)).toHaveLength(1);
  });

  test("a read that is never answered is replaced after a minute", async () => {
    vi.useFakeTimers({ toFake: ["performance"] });
    const { kv, state } = slowKv();
    const store = denoKvStore({ kv });
    await timeOut((terms) => [store.sync(SOME, terms)]);
    state.isSlow = false;
    vi.advanceTimersByTime(60_000);
    expect(await store.sync(SOME)).toMatchObject({ v: 1 });
  });

  test("an outage of a day leaves seven reads behind", async () => {
    vi.useFakeTimers({ toFake: ["performance"] });
    const { kv, unanswered } = slowKv();
    const store = denoKvStore({ kv });
    for (let minute = 0; minute < 24 * 60; minute++) {
      await timeOut((terms) => [store.sync(SOME, terms)]);
      vi.advanceTimersByTime(60_000);
    }
    expect(unanswered).toHaveLength(7);
  });

  test("stores without `kv` open the default database once, also while that takes long", async () => {
    const opening = Promise.withResolvers<DenoKv>();
    const openKv = vi.fn<() => Promise<DenoKv>>(() => opening.promise);
    vi.stubGlobal("Deno", { openKv });
    for (let i = 0; i < 3; i++) await timeOut((terms) => [denoKvStore().sync(SOME, terms)]);
    opening.resolve(lazyKv());
    await denoKvStore().sync(SOME);
    await denoKvStore().lease(LEASE);
    expect(openKv).toHaveBeenCalledOnce();
  });
});
