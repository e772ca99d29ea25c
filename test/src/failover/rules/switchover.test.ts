import { describe, expect, it } from "vitest";
import { nextSwitchoverStep } from "../../../../src/failover/rules/switchover.ts";
import { FENCED } from "../../../../src/model/server-view.ts";
import { observed, state } from "./state.ts";

const to = { to: "r1" };
const primary = { role: "primary" as const, standbys: ["r1", "r2"] };
const quiet = { ...primary, refusesWrites: true };
const attached = { upstream: "p:5432", receiving: true };
const cut = { upstream: FENCED };

const r1 = observed("r1", attached);
const r2 = observed("r2", attached);

describe("a switchover plan", () => {
  it("locks the old primary as well as the replicas", () => {
    const no = { locked: "no" as const };
    expect(nextSwitchoverStep(state([observed("p", primary, no), r1, r2], to)))
      .toEqual({ do: "lock", ids: ["p"] });
  });

  it("blocks writes, waits for open transactions, then waits for the candidate to catch up", () => {
    expect(nextSwitchoverStep(state([observed("p", primary), r1, r2], to)))
      .toEqual({ do: "refuseWrites", id: "p", refuses: true });
    expect(nextSwitchoverStep(state([observed("p", { ...quiet, writers: 2 }), r1, r2], to)))
      .toEqual({ do: "await", what: "the transactions of p end" });
    expect(nextSwitchoverStep(state([observed("p", { ...quiet, position: 101n }), r1, r2], to)))
      .toEqual({ do: "await", what: "r1 has what p has" });
  });

  it("continues with the failover steps once the candidate has caught up", () => {
    expect(nextSwitchoverStep(state([observed("p", quiet), r1, r2], to)))
      .toEqual({ do: "fence", ids: ["r1", "r2"] });
    expect(
      nextSwitchoverStep(
        state([observed("p", quiet), observed("r1", cut), observed("r2", cut)], to),
      ),
    )
      .toEqual({ do: "follow", id: "r2", to: "r1:5432" });
    const ready = { ...cut, standbys: ["r2"], synchronous: 1, synchronousNames: ["r2"] };
    const follower = observed("r2", { upstream: "r1:5432", receiving: true });
    expect(nextSwitchoverStep(state([observed("p", quiet), observed("r1", ready), follower], to)))
      .toEqual({ do: "promote", id: "r1" });
    const risen = { ...ready, role: "primary" as const, timeline: 2 };
    expect(nextSwitchoverStep(state([observed("p", quiet), observed("r1", risen), follower], to)))
      .toEqual({ do: "done", primary: "r1" });
  });

  it("re-enables writes on a candidate that an earlier switchover left read-only", () => {
    const once = { ...cut, standbys: ["r2"], synchronous: 1, synchronousNames: ["r2"] };
    const follower = observed("r2", { upstream: "r1:5432", receiving: true });
    const heir = observed("r1", { ...once, refusesWrites: true });
    expect(nextSwitchoverStep(state([observed("p", quiet), heir, follower], to)))
      .toEqual({ do: "refuseWrites", id: "r1", refuses: false });
  });
});

describe("a switchover that meets a problem", () => {
  it("does not roll back a possibly promoted candidate while its standby is unreachable", () => {
    const silent = observed("r2", undefined, { name: "r2" });
    const told = { ...cut, standbys: ["r2"], synchronous: 1, synchronousNames: ["r2"] };
    expect(nextSwitchoverStep(state([observed("p", primary), observed("r1", told), silent], to)).do)
      .toBe("refuse");
    const free = observed("r1", { ...told, standbys: [] });
    expect(nextSwitchoverStep(state([observed("p", primary), free, silent], to)))
      .toEqual({ do: "follow", id: "r1", to: "p:5432" });
  });

  it("rolls back if open transactions do not end in time", () => {
    const busy = observed("p", { ...quiet, writers: 1 });
    expect(nextSwitchoverStep(state([busy, r1, r2], { ...to, isWaitOver: true })))
      .toEqual({ do: "refuseWrites", id: "p", refuses: false });
    const open = observed("p", { ...primary, writers: 1 });
    expect(nextSwitchoverStep(state([open, r1, r2], { ...to, isWaitOver: true })).do).toBe(
      "refuse",
    );
  });

  it("proceeds after the wait if the number of writers is unknown", () => {
    const untold = observed("p", { ...quiet, writers: undefined });
    expect(nextSwitchoverStep(state([untold, r1, r2], to)).do).toBe("await");
    expect(nextSwitchoverStep(state([untold, r1, r2], { ...to, isWaitOver: true })).do).toBe(
      "fence",
    );
  });

  it("rolls back if the candidate is unreachable", () => {
    const gone = [observed("p", quiet), observed("r1", undefined), observed("r2", cut)];
    expect(nextSwitchoverStep(state(gone, to))).toEqual({ do: "follow", id: "r2", to: "p:5432" });
    const back = [observed("p", quiet), observed("r1", undefined), r2];
    expect(nextSwitchoverStep(state(back, to))).toEqual({
      do: "refuseWrites",
      id: "p",
      refuses: false,
    });
  });

  it("does not roll back once a replica follows the candidate", () => {
    const follower = observed("r2", { upstream: "r1:5432", receiving: true });
    const late = state(
      [observed("p", { ...primary, position: 900n }), observed("r1", cut), follower],
      to,
    );
    expect(nextSwitchoverStep(late).do).toBe("await");
  });

  it("reattaches a candidate that was fenced before it caught up", () => {
    const ahead = observed("p", { ...quiet, position: 200n });
    expect(nextSwitchoverStep(state([ahead, observed("r1", cut), r2], to)))
      .toEqual({ do: "follow", id: "r1", to: "p:5432" });
  });

  it("refuses before any change if the candidate is unsuitable or the primary is down", () => {
    const p = observed("p", primary);
    expect(nextSwitchoverStep(state([p, observed("r1", {}), r2], to)).do).toBe("refuse");
    expect(
      nextSwitchoverStep(state([p, observed("r1", attached, { isPromotable: false }), r2], to)).do,
    )
      .toBe("refuse");
    expect(nextSwitchoverStep(state([observed("p", undefined), r1, r2], to)).do).toBe("refuse");
  });
});
