/** Who confirms the commits of the next primary. */

import { expect, it } from "vitest";
import { nextFailoverStep } from "../../../../src/failover/rules/plan.ts";
import { FENCED } from "../../../../src/model/server-view.ts";
import { observed, state } from "./state.ts";

const dead = observed("p", undefined);
const cut = { upstream: FENCED };
const onR1 = { upstream: "r1:5432", receiving: true };

it("the last live server of three is not promoted, because no standby could confirm commits", () => {
  const last = [dead, observed("r1", {}), observed("r2", undefined)];
  expect(nextFailoverStep(state(last, { synchronousNames: ["r1"] }))).toEqual({
    do: "refuse",
    because: "no standby could confirm the commits of r1: bring p or r2 back",
  });
  const old = observed("r2", { role: "primary" });
  expect(
    nextFailoverStep(
      state([dead, observed("r1", { timeline: 2 }), old], { epoch: 2, synchronousNames: ["r1"] }),
    ),
  )
    .toMatchObject({ because: expect.stringContaining("bring p or r2 back") });
  // Of two servers it is all that is left, and has everything.
  expect(nextFailoverStep(state([dead, observed("r1", {})], { synchronousNames: ["r1"] })).do)
    .toBe("fence");
});

it("all replicas must respond if the synchronous standby's name is ambiguous", () => {
  const answer = [dead, observed("r1", { name: "walreceiver" }), observed("r2", undefined)];
  expect(nextFailoverStep(state(answer, { synchronousNames: ["walreceiver"] })).do).toBe("refuse");
});

it("a replica on an older timeline is left out of the quorum if enough others are current", () => {
  const set = { ...cut, synchronous: 1, synchronousNames: ["r2", "r3"], timeline: 2 };
  const late = { ...onR1, timeline: 1 };
  const [new2, old2, old3] = [
    observed("r2", { ...onR1, timeline: 2 }),
    observed("r2", late),
    observed("r3", late),
  ];
  expect(nextFailoverStep(state([dead, observed("r1", set), new2, old3])))
    .toEqual({ do: "synchronise", id: "r1", count: 1, names: ["r2"] });
  expect(nextFailoverStep(state([dead, observed("r1", set), old2, old3])))
    .toEqual({ do: "promote", id: "r1" });
});
