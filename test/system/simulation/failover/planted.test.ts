/** The simulation can fail: bugs are planted in what coordinators go by, and must be found. */

import { expect, test } from "vitest";
import { FENCED } from "../../../../src/model/server-view.ts";
import type { ServerView } from "../../../../src/model/server-view.ts";
import type { FailoverState, ObservedServer } from "../../../../src/failover/rules/state.ts";
import { play } from "./play.ts";
import { type Planner, REAL } from "./plans.ts";

/** Far more than any of these needs. */
const SEEDS = 4_000;

/** What the first run is accused of, of that kind, in which all plans are changed like this. */
function firstBreach(change: (plan: Planner) => Planner, kind: RegExp): string {
  const plans = {
    failover: change(REAL.failover),
    switchover: change(REAL.switchover),
    upkeep: change(REAL.upkeep),
  };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { breach } = play(seed, { plans });
    if (breach !== undefined && kind.test(breach)) return breach;
  }
  return `none in ${SEEDS} seeds`;
}

function seeing(change: (state: FailoverState) => FailoverState): (plan: Planner) => Planner {
  return (plan) => (state) => plan(change(state));
}

function witnesses(
  state: FailoverState,
  change: (witness: ObservedServer) => Partial<ObservedServer>,
): FailoverState {
  return {
    ...state,
    servers: state.servers.map((witness) => ({ ...witness, ...change(witness) })),
  };
}

function views(
  state: FailoverState,
  change: (view: ServerView, witness: ObservedServer) => Partial<ServerView>,
): FailoverState {
  return witnesses(
    state,
    (witness) =>
      witness.view === undefined
        ? {}
        : { view: { ...witness.view, ...change(witness.view, witness) } },
  );
}

const LOST = /without acknowledged|which s\d+, the primary since, has not|and another one before/;
const LOST_OR_TWICE =
  /without acknowledged|which s\d+, the primary since, has not|and another one before|is promoted to timeline \d+, as/;

test("detects lost writes if replicas are not fenced before the promotion", () => {
  const change = seeing((state) =>
    views(
      state,
      (view) =>
        view.upstream === `${state.from}:5432` ? { upstream: FENCED, receiving: false } : {},
    )
  );
  expect(firstBreach(change, LOST)).toMatch(LOST);
});

test("detects lost writes if the planner does not wait for fenced replicas to stop receiving", () => {
  const change = seeing((state) =>
    views(state, (view) => view.upstream === FENCED ? { receiving: false } : {})
  );
  expect(firstBreach(change, LOST)).toMatch(LOST);
});

test("detects a violation if no failover lock is taken", () => {
  const change = seeing((state) => witnesses(state, () => ({ locked: "us" })));
  expect(firstBreach(change, LOST_OR_TWICE)).toMatch(LOST_OR_TWICE);
});

test("detects lost writes if N - k responses count as a quorum", () => {
  const change = seeing((state) => {
    const missing = state.servers.find(({ id, view }) => id !== state.from && view === undefined);
    return {
      ...state,
      synchronousNames: state.synchronousNames?.filter((name) => name !== missing?.id),
      servers: views(state, (view) => ({
        synchronousNames: view.synchronousNames.filter((name) => name !== missing?.id),
      })).servers.filter((witness) => witness !== missing),
    };
  });
  expect(firstBreach(change, LOST)).toMatch(LOST);
});

test("detects lost writes if the primary adds a synchronous standby before the replicas do", () => {
  const change = (plan: Planner): Planner => (state) => {
    const step = plan(state);
    const primary = state.servers.find(({ view }) => view?.role === "primary");
    const target = step.do === "synchronise" && state.servers.find(({ id }) => id === step.id);
    return target && target.view?.upstream === primary?.followAt && primary !== undefined
      ? { ...step, id: primary.id }
      : step;
  };
  expect(firstBreach(change, LOST)).toMatch(LOST);
});

test("detects a violation if replicas are moved away from a server about to be promoted", () => {
  const change = seeing((state) =>
    views(state, (view) => view.role === "replica" ? { receiving: view.upstream !== FENCED } : {})
  );
  expect(firstBreach(change, LOST_OR_TWICE)).toMatch(LOST_OR_TWICE);
});
