import { expect, test } from "vitest";
import { EventHub } from "../../../../adapters/apps/http/events/hub.ts";
import type { Holdfast, HoldfastEvent } from "../../../../mod.ts";

/** Creates a hub, and a function that emits client events to it. */
function hubOf(): { readonly hub: EventHub; readonly emit: (event: HoldfastEvent) => void } {
  let emit: (event: HoldfastEvent) => void = () => {};
  const db = { on: (_: "*", listener: typeof emit) => void (emit = listener) };
  const hub = new EventHub(db as unknown as Holdfast); // the hub calls only `on`
  return { hub, emit: (event) => emit(event) };
}

const RETRY: HoldfastEvent = {
  at: 0,
  type: "retry",
  endpoint: "a",
  kind: "unavailable",
  attempt: 1,
  delayMs: 1,
};
const OPENED: HoldfastEvent = {
  at: 0,
  type: "circuit",
  endpoint: "a",
  from: "closed",
  to: "open",
  because: "it is down",
};

test("a thousand retry events do not evict a circuit event", () => {
  const { hub, emit } = hubOf();
  emit(OPENED);
  for (let n = 0; n < 1_000; n++) emit(RETRY);
  const kept = hub.after(0);
  expect(kept.map(({ type }) => type)).toEqual(["circuit", ...Array(500).fill("retry")]);
});

test("after(id) returns only newer events, in order", () => {
  const { hub, emit } = hubOf();
  emit(OPENED);
  const last = hub.after(0).at(-1)?.id ?? 0;
  expect(hub.after(last)).toEqual([]);
  emit(RETRY);
  emit(OPENED);
  emit(RETRY);
  expect(hub.after(last).map(({ type }) => type)).toEqual(["retry", "circuit", "retry"]);
});

test("a subscriber goes on from the id of another process, without older events", () => {
  const { hub, emit } = hubOf();
  emit(OPENED);
  const idIn = (ms: number): number => (Date.now() + ms) * 1_000;
  expect(hub.after(idIn(-60_000))).toHaveLength(1);
  expect(hub.after(idIn(60_000))).toEqual([]);
});
