import { describe, expect, it } from "vitest";
import { nextReconciliationStep } from "../../../../src/failover/rules/reconcile-cluster.ts";
import { FENCED } from "../../../../src/model/server-view.ts";
import { observed, state } from "./state.ts";

const names = { synchronous: 1, synchronousNames: ["r1", "r2"] };
const primary = { role: "primary" as const, standbys: ["r1", "r2"], ...names };
const attached = { upstream: "p:5432", receiving: true, ...names };
const r1 = observed("r1", attached);
const r2 = observed("r2", attached);

describe("reconciliation after an incomplete failover", () => {
  it("does nothing in a healthy cluster", () => {
    expect(nextReconciliationStep(state([observed("p", primary), r1, r2]))).toEqual({
      do: "done",
      primary: "p",
    });
  });

  it("points a fenced or cascading replica at the primary", () => {
    const cut = observed("r2", { ...attached, upstream: FENCED });
    expect(nextReconciliationStep(state([observed("p", primary), r1, cut])))
      .toEqual({ do: "follow", id: "r2", to: "p:5432" });
    const astray = observed("r2", { ...attached, upstream: "r3:5432" });
    const four = { synchronousNames: ["r1", "r2", "r3"] };
    expect(
      nextReconciliationStep(
        state([observed("p", primary), r1, astray, observed("r3", attached)], four),
      ),
    )
      .toEqual({ do: "follow", id: "r2", to: "p:5432" });
  });

  it("does not repoint a replica whose upstream is unreachable or unknown", () => {
    const p = observed("p", primary);
    const astray = observed("r2", { ...attached, upstream: "r1:5432" });
    expect(nextReconciliationStep(state([p, observed("r1", undefined), astray])).do).toBe("done");
    const foreign = observed("r2", { ...attached, upstream: "elsewhere:5432" });
    expect(nextReconciliationStep(state([p, r1, foreign])).do).toBe("done");
  });

  it("points no replica at a server that was promoted beside the primary, unless it has the role", () => {
    const servers = [observed("p", primary), observed("r1", { role: "primary", timeline: 2 }), r2];
    expect(nextReconciliationStep(state(servers)).do).toBe("refuse");
    expect(nextReconciliationStep(state(servers, { from: "r1", epoch: 2 })))
      .toEqual({ do: "follow", id: "r2", to: "r1:5432" });
  });

  it("promotes a candidate that was already chosen", () => {
    const heir = observed("r1", { upstream: FENCED, ...names, synchronousNames: ["r2"] });
    const follower = observed("r2", { ...attached, upstream: "r1:5432" });
    expect(nextReconciliationStep(state([observed("p", primary), heir, follower])))
      .toEqual({ do: "promote", id: "r1" });
  });

  it("re-enables writes on a primary that was left read-only", () => {
    expect(
      nextReconciliationStep(state([observed("p", { ...primary, refusesWrites: true }), r1, r2])),
    )
      .toEqual({ do: "refuseWrites", id: "p", refuses: false });
  });

  it("refuses if the primary is outdated or a second primary exists", () => {
    const cut = observed("r2", { ...attached, upstream: FENCED });
    expect(nextReconciliationStep(state([observed("p", primary), r1, cut], { epoch: 2 })).do).toBe(
      "refuse",
    );
    const newer = observed("r1", { ...attached, timeline: 2 });
    expect(nextReconciliationStep(state([observed("p", primary), newer, cut])).do).toBe("refuse");
    const second = observed("r1", primary);
    expect(nextReconciliationStep(state([observed("p", primary), second, cut])).do).toBe("refuse");
  });

  it("yields if another process holds a lock", () => {
    const cut = observed("r2", { ...attached, upstream: FENCED }, { locked: "others" });
    expect(nextReconciliationStep(state([observed("p", primary), r1, cut])).do).toBe("yield");
  });
});

describe("reconciliation of the synchronous standby names", () => {
  const r3 = observed("r3", { ...attached, synchronous: 0, synchronousNames: [] });
  const three = { ...primary, standbys: ["r1", "r2", "r3"] };
  const all = ["r1", "r2", "r3"];

  it("adds a new standby on the replicas first, then on the primary", () => {
    expect(nextReconciliationStep(state([observed("p", three), r1, r2, r3])))
      .toEqual({ do: "synchronise", id: "r1", count: 1, names: all });
    const told = { ...attached, synchronousNames: all };
    const servers = [observed("p", three), ...all.map((id) => observed(id, told))];
    expect(nextReconciliationStep(state(servers)))
      .toEqual({ do: "synchronise", id: "p", count: 1, names: all });
  });

  it("adds no standby while a synchronous standby's promotion may be pending", () => {
    const one = { ...primary, synchronousNames: ["r1"], standbys: ["r2"] };
    const told = observed("r1", { upstream: "p:5432", ...names });
    expect(
      nextReconciliationStep(state([observed("p", one), told, r2], { synchronousNames: ["r1"] }))
        .do,
    )
      .toBe("done");
  });

  it("keeps the name of an unreachable standby", () => {
    const alone = { ...primary, standbys: ["r1"] };
    expect(nextReconciliationStep(state([observed("p", alone), r1, observed("r2", undefined)])).do)
      .toBe("done");
  });

  it("sets no quorum if too few replicas stream", () => {
    const none = { ...primary, standbys: [], synchronous: 0, synchronousNames: [] };
    expect(nextReconciliationStep(state([observed("p", none), r3])).do).toBe("done");
  });

  it("sets a first quorum on the primary, when no replica has one any more", () => {
    const p = observed("p", { ...three, synchronous: 0, synchronousNames: [] });
    expect(nextReconciliationStep(state([p, r1, r3])))
      .toEqual({ do: "synchronise", id: "r1", count: 0, names: [] });
    expect(nextReconciliationStep(state([p, r3])))
      .toEqual({ do: "synchronise", id: "p", count: 1, names: ["r3"] });
  });

  it("leaves the primary's setting unchanged with synchronous: 0", () => {
    const other = { ...primary, synchronous: 2 };
    expect(nextReconciliationStep(state([observed("p", other), r1, r2], { synchronous: 0 })).do)
      .toBe("done");
  });

  it("does not add a replica on another timeline", () => {
    const servers = [
      observed("p", { ...three, timeline: 2 }),
      observed("r1", { ...attached, timeline: 2 }),
      observed("r2", { ...attached, timeline: 2 }),
      observed("r3", { ...attached, timeline: 1 }),
    ];
    expect(nextReconciliationStep(state(servers)).do).toBe("done");
  });
});
