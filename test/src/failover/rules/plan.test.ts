import { describe, expect, it } from "vitest";
import { nextFailoverStep } from "../../../../src/failover/rules/plan.ts";
import { FENCED } from "../../../../src/model/server-view.ts";
import { observed, state } from "./state.ts";

const dead = observed("p", undefined);
const cut = { upstream: FENCED };
const onR1 = { upstream: "r1:5432", receiving: true };

describe("before anything is changed", () => {
  it("refuses unless N - k + 1 of N synchronous standbys respond, for a quorum of k", () => {
    expect(nextFailoverStep(state([dead, observed("r1", {}), observed("r2", undefined)])))
      .toMatchObject({
        do: "refuse",
        because: expect.stringContaining(
          "2 of the 2 standbys that had to confirm commits have to answer",
        ),
      });
  });

  it("counts only the replicas in the primary's synchronous standby names", () => {
    const answer = [dead, observed("r1", {}), observed("r2", {}), observed("r3", undefined)];
    expect(nextFailoverStep(state(answer, { synchronousNames: ["r1", "r2"] })).do).toBe("fence");
    expect(nextFailoverStep(state(answer, { synchronousNames: ["r2", "r3"] })).do).toBe("refuse");
  });

  it("needs only one replica with asynchronous replication", () => {
    const answer = [dead, observed("r1", {}), observed("r2", undefined)];
    expect(nextFailoverStep(state(answer, { synchronous: 0 }))).toEqual({
      do: "fence",
      ids: ["r1"],
    });
  });

  it("takes all locks, in a fixed order", () => {
    const no = { locked: "no" as const };
    expect(nextFailoverStep(state([dead, observed("r2", {}, no), observed("r1", {}, no)])))
      .toEqual({ do: "lock", ids: ["r1", "r2"] });
  });

  it("yields if another process holds a lock", () => {
    const others = { locked: "others" as const };
    expect(nextFailoverStep(state([dead, observed("r1", {}), observed("r2", {}, others)])).do).toBe(
      "yield",
    );
  });

  it("ignores a server with a different system identifier", () => {
    const foreign = observed("r2", { system: "8000" });
    expect(nextFailoverStep(state([dead, observed("r1", {}), foreign])).do).toBe("refuse");
    const primary = observed("r2", { system: "8000", role: "primary", timeline: 9 });
    expect(nextFailoverStep(state([dead, observed("r1", {}), primary])).do).toBe("refuse");
  });
});

describe("choosing the most advanced replica", () => {
  it("fences all replicas before it compares positions", () => {
    const attached = { upstream: "p:5432", receiving: true };
    expect(nextFailoverStep(state([dead, observed("r1", attached), observed("r2", cut)])))
      .toEqual({ do: "fence", ids: ["r1"] });
    expect(
      nextFailoverStep(
        state([dead, observed("r1", { ...cut, receiving: true }), observed("r2", cut)]),
      ),
    )
      .toEqual({ do: "await", what: "r1 cut off" });
  });

  it("compares the timeline before the position", () => {
    const r1 = observed("r1", { ...cut, timeline: 1, position: 900n });
    const r2 = observed("r2", { ...cut, timeline: 2, position: 10n });
    expect(nextFailoverStep(state([dead, r1, r2]))).toEqual({
      do: "follow",
      id: "r1",
      to: "r2:5432",
    });
  });

  it("compares positions if no replica reports a timeline, and refuses if only some do", () => {
    const r1 = observed("r1", { ...cut, timeline: undefined });
    const r2 = observed("r2", { ...cut, timeline: undefined, position: 101n });
    expect(nextFailoverStep(state([dead, r1, r2]))).toMatchObject({ do: "follow", id: "r1" });
    expect(nextFailoverStep(state([dead, r1, observed("r2", cut)])).do).toBe("refuse");
  });

  it("breaks a tie by existing followers, then by declaration order", () => {
    expect(
      nextFailoverStep(
        state([dead, observed("r1", cut), observed("r2", cut), observed("r3", cut)]),
      ),
    )
      .toEqual({ do: "follow", id: "r2", to: "r1:5432" });
    const r3 = observed("r3", { upstream: "r2:5432" });
    expect(nextFailoverStep(state([dead, observed("r1", cut), observed("r2", cut), r3])))
      .toEqual({ do: "follow", id: "r1", to: "r2:5432" });
  });

  it("chooses a promotable replica, and lets it catch up if it is behind", () => {
    const never = { isPromotable: false };
    expect(nextFailoverStep(state([dead, observed("r1", cut, never), observed("r2", cut)])))
      .toEqual({ do: "follow", id: "r1", to: "r2:5432" });
    const ahead = observed("r1", { ...cut, position: 101n }, never);
    expect(nextFailoverStep(state([dead, ahead, observed("r2", cut)])))
      .toEqual({ do: "follow", id: "r2", to: "r1:5432" });
    const reached = observed("r2", { ...onR1, position: 101n });
    expect(nextFailoverStep(state([dead, ahead, reached]))).toEqual({ do: "fence", ids: ["r2"] });
    expect(
      nextFailoverStep(state([dead, observed("r1", cut, never), observed("r2", cut, never)])).do,
    )
      .toBe("refuse");
  });

  it("chooses the requested replica if it is equally advanced", () => {
    const equal = state([dead, observed("r1", cut), observed("r2", cut)], { to: "r2" });
    expect(nextFailoverStep(equal)).toEqual({ do: "follow", id: "r1", to: "r2:5432" });
  });
});

describe("before the promotion", () => {
  const r2 = observed("r2", onR1);

  it("sets the candidate's quorum and promotes without waiting for its followers to stream", () => {
    const prepared = { ...cut, synchronous: 1, synchronousNames: ["r1", "r2"] };
    expect(nextFailoverStep(state([dead, observed("r1", prepared), r2])))
      .toEqual({ do: "synchronise", id: "r1", count: 1, names: ["r2"] });
    const set = { ...cut, synchronous: 1, synchronousNames: ["r2"] };
    expect(nextFailoverStep(state([dead, observed("r1", set), r2]))).toEqual({
      do: "promote",
      id: "r1",
    });
  });

  it("waits for followers to stream if the candidate has no synchronous standbys yet", () => {
    expect(nextFailoverStep(state([dead, observed("r1", cut), r2])))
      .toEqual({ do: "await", what: "r2 stream from r1" });
    const synchronise = { do: "synchronise", id: "r1", count: 1, names: ["r2"] };
    expect(nextFailoverStep(state([dead, observed("r1", { ...cut, standbys: ["r2"] }), r2])))
      .toEqual(synchronise);
    expect(nextFailoverStep(state([dead, observed("r1", cut), r2], { isWaitOver: true }))).toEqual(
      synchronise,
    );
  });

  it("promotes at once with asynchronous replication", () => {
    expect(nextFailoverStep(state([dead, observed("r1", cut), r2], { synchronous: 0 })))
      .toEqual({ do: "promote", id: "r1" });
  });

  it("waits for followers to stream if the quorum allows a failover without all replicas", () => {
    const names = ["r1", "r2", "r3"];
    const set = { ...cut, synchronous: 2, synchronousNames: ["r2", "r3"] };
    const others = [r2, observed("r3", onR1)];
    const two = { synchronous: 2, synchronousNames: names };
    expect(nextFailoverStep(state([dead, observed("r1", set), ...others], two)))
      .toEqual({ do: "await", what: "r2, r3 stream from r1" });
    const followed = observed("r1", { ...set, standbys: ["r2", "r3"] });
    expect(nextFailoverStep(state([dead, followed, ...others], two))).toEqual({
      do: "promote",
      id: "r1",
    });
    expect(
      nextFailoverStep(state([dead, observed("r1", set), ...others], { ...two, isWaitOver: true })),
    )
      .toEqual({ do: "promote", id: "r1" });
  });

  it("keeps a candidate with enough followers even if a more advanced replica appears", () => {
    const r3 = observed("r3", onR1);
    const late = observed("r4", { ...cut, position: 999n });
    const three = { synchronous: 2, synchronousNames: ["r1", "r2", "r3"] };
    expect(nextFailoverStep(state([dead, observed("r1", cut), r2, r3, late], three)))
      .toEqual({ do: "follow", id: "r4", to: "r1:5432" });
  });

  it("does not treat a server on an older timeline as the candidate because it has a follower", () => {
    const two = { synchronous: 2, epoch: 2 };
    const old = observed("r1", { ...cut, position: 900n });
    expect(nextFailoverStep(state([dead, old, r2, observed("r3", { ...cut, timeline: 2 })], two)))
      .toEqual({ do: "fence", ids: ["r2"] });
  });

  it("refuses while a server that may have enough followers is unreachable", () => {
    const three = { synchronous: 2 };
    const gone = observed("r1", undefined);
    expect(nextFailoverStep(state([dead, gone, r2, observed("r3", cut)], three))).toMatchObject({
      do: "refuse",
      because: expect.stringContaining("r1 may already be the new primary"),
    });
    const followers = [r2, observed("r3", onR1)];
    expect(nextFailoverStep(state([dead, gone, ...followers], { ...three, from: "r1" })).do).toBe(
      "fence",
    );
    // It had led once; since then somebody else has, of whom we know nothing.
    const later = followers.map((one) => observed(one.id, { ...onR1, timeline: 2 }));
    expect(nextFailoverStep(state([dead, gone, ...later], { ...three, from: "r1" })).do).toBe(
      "refuse",
    );
  });

  it("breaks a tie in favour of the replica whose promotion may have been requested", () => {
    const two = { synchronous: 2, synchronousNames: ["r1", "r2", "r3"] };
    const r1 = observed("r1", { ...cut, synchronousNames: ["r1", "r2", "r3"] });
    const silent = observed("r3", undefined, { name: "r3" });
    const onR2 = { do: "follow", id: "r1", to: "r2:5432" };
    const led = observed("r2", { ...cut, standbys: ["r3"] });
    expect(nextFailoverStep(state([dead, r1, led, silent], two))).toEqual(onR2);
    const prepared = observed("r2", { ...cut, synchronousNames: ["r1", "r3"] });
    expect(nextFailoverStep(state([dead, r1, prepared, silent], two))).toEqual(onR2);
    // Somebody else's standby says less than that.
    const leading = observed("r1", { ...r1.view, standbys: ["elsewhere"] });
    expect(nextFailoverStep(state([dead, leading, prepared, silent], two))).toEqual(onR2);
  });

  it("waits for the followers of a less advanced replica whose promotion may be pending", () => {
    const two = { synchronous: 2, synchronousNames: ["r1", "r2", "r3"] };
    const r1 = observed("r1", { ...cut, position: 101n });
    const r2 = observed("r2", { ...cut, standbys: ["r3"], synchronousNames: ["r1", "r3"] });
    const silent = observed("r3", undefined, { name: "r3" });
    expect(nextFailoverStep(state([dead, r1, r2, silent], two))).toMatchObject({
      do: "refuse",
      because: expect.stringContaining("r2 may already be the new primary"),
    });
    // One that answers may be the one that streams.
    const like = { name: "r3", synchronousNames: ["*"] };
    const shared = [r1, r2].map((one) => observed(one.id, { ...one.view, ...like }));
    const any = { ...two, synchronousNames: ["*"] };
    expect(nextFailoverStep(state([dead, ...shared, silent], any)).do).toBe("follow");
    const alone = observed("r2", { ...cut, synchronousNames: ["r1", "r3"] });
    expect(nextFailoverStep(state([dead, r1, alone, silent], two)))
      .toEqual({ do: "follow", id: "r2", to: "r1:5432" });
  });

  it("replaces a primary of unknown timeline only on request and if all replicas respond", () => {
    const fresh = { epoch: 0, to: "r1" };
    const onP = { upstream: "p:5432" };
    const r1 = observed("r1", onP);
    expect(nextFailoverStep(state([dead, r1, observed("r2", onP)], fresh)))
      .toEqual({ do: "fence", ids: ["r1", "r2"] });
    // Half of it done, by one who has died since.
    expect(nextFailoverStep(state([dead, r1, observed("r2", cut)], fresh)))
      .toEqual({ do: "fence", ids: ["r1"] });
    // Without a person: it may be a candidate, promoted a moment before it died.
    const alone = state([dead, r1, observed("r2", onP)], { epoch: 0 });
    expect(nextFailoverStep(alone)).toMatchObject({
      do: "refuse",
      because: expect.stringContaining("by hand"),
    });
    // Somebody may have been the primary before it, and not know that it is no more.
    const doubtful = {
      do: "refuse",
      because: expect.stringContaining("p may already be the new primary"),
    };
    expect(nextFailoverStep(state([dead, r1, observed("r2", { ...onP, timeline: 2 })], fresh)))
      .toMatchObject(doubtful);
    expect(nextFailoverStep(state([dead, r1, observed("r2", { upstream: "x:5432" })], fresh)))
      .toMatchObject(doubtful);
  });
});

describe("when the old primary responds again", () => {
  const back = observed("p", { role: "primary" });
  const attached = { upstream: "p:5432", receiving: true };

  it("points the replicas back at it if no candidate was chosen yet", () => {
    expect(nextFailoverStep(state([back, observed("r1", cut), observed("r2", cut)])))
      .toEqual({ do: "follow", id: "r1", to: "p:5432" });
    expect(nextFailoverStep(state([back, observed("r1", attached), observed("r2", attached)])))
      .toEqual({ do: "refuse", because: "p answers again" });
  });

  it("continues the failover if a candidate was already chosen", () => {
    expect(nextFailoverStep(state([back, observed("r1", cut), observed("r2", onR1)])).do).toBe(
      "await",
    );
  });

  it("rolls back only once the candidate's promotion is ruled out", () => {
    const three = [observed("r2", onR1), observed("r3", attached)];
    const told = observed("r1", { upstream: "p:5432" });
    expect(nextFailoverStep(state([back, told, ...three]))).toMatchObject({ do: "await" });
    expect(nextFailoverStep(state([back, observed("r1", attached), ...three])))
      .toEqual({ do: "follow", id: "r2", to: "p:5432" });
  });

  it("yields if another process holds a lock", () => {
    const others = { locked: "others" as const };
    expect(nextFailoverStep(state([back, observed("r1", cut, others), observed("r2", cut)])).do)
      .toBe(
        "yield",
      );
  });
});

describe("when a replica has become a primary", () => {
  const risen = { role: "primary" as const, timeline: 2, synchronous: 1, synchronousNames: ["r2"] };

  it("points the other replicas at it, then finishes", () => {
    expect(nextFailoverStep(state([dead, observed("r1", risen), observed("r2", cut)])))
      .toEqual({ do: "follow", id: "r2", to: "r1:5432" });
    expect(nextFailoverStep(state([dead, observed("r1", risen), observed("r2", onR1)])))
      .toEqual({ do: "done", primary: "r1" });
  });

  it("chooses the newest timeline, and refuses two primaries on the same timeline", () => {
    const newer = { ...risen, timeline: 3 };
    expect(nextFailoverStep(state([dead, observed("r1", risen), observed("r2", newer)])))
      .toEqual({ do: "done", primary: "r2" });
    expect(nextFailoverStep(state([dead, observed("r1", risen), observed("r2", risen)])).do).toBe(
      "refuse",
    );
  });

  it("does not accept a primary that is still on the old timeline", () => {
    const old = observed("r1", { ...risen, timeline: 1 });
    expect(nextFailoverStep(state([dead, old, observed("r2", cut)])).do).toBe("refuse");
  });
});
