/** `p` is the primary that is looked after; `r3` was restored from a backup, and says that it is one too. */

import { expect, test } from "vitest";
import { nextFailoverStep } from "../../../../src/failover/rules/plan.ts";
import { newPrimaryIn } from "../../../../src/failover/rules/new-primary.ts";
import { nextSwitchoverStep } from "../../../../src/failover/rules/switchover.ts";
import { nextReconciliationStep } from "../../../../src/failover/rules/reconcile-cluster.ts";
import { observed, state } from "./state.ts";

const restored = observed("r3", {
  role: "primary",
  timeline: 2,
  position: 80n,
  forkedAt: 70n,
});
const lives = observed("p", { role: "primary", standbys: ["r1", "r2"] });
const follows = { upstream: "p:5432", receiving: true };

test("no plan moves replicas from a live primary to a restored backup", () => {
  const all = state([lives, observed("r1", follows), observed("r2", follows), restored]);
  for (const plan of [nextReconciliationStep, nextFailoverStep, nextSwitchoverStep]) {
    expect(plan(all)).toMatchObject({
      do: "refuse",
      because: expect.stringContaining("r3 reports itself"),
    });
  }
  expect(newPrimaryIn(all)).toBeUndefined();
});

test("a restored backup does not replace a dead primary, even if the replicas are fenced", () => {
  const dead = observed("p", undefined);
  for (const upstream of ["p:5432", "fenced"]) {
    const replicas = ["r1", "r2"].map((id) => observed(id, { upstream, position: 100n }));
    const all = state([dead, ...replicas, restored]);
    expect(newPrimaryIn(all)).toBeUndefined();
    expect(nextFailoverStep(all)).toMatchObject({ do: "refuse" });
  }
});

test("a restored backup is the new primary if a replica follows it or an operator confirms it", () => {
  const dead = observed("p", undefined);
  const pointed = observed("r1", { upstream: "r3:5432", position: 70n });
  expect(newPrimaryIn(state([dead, pointed, observed("r2", { position: 100n }), restored]))?.id)
    .toBe(
      "r3",
    );
  const chosen = state([lives, observed("r1", follows), restored], { confirmedPrimary: "r3" });
  expect(newPrimaryIn(chosen)?.id).toBe("r3");
});
