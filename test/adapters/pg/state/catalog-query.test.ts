import { expect, test } from "vitest";
import { catalogQuery } from "../../../../adapters/pg/state/catalog-query.ts";
import {
  createPlans,
  declarePlan,
  planFor,
  type Plans,
} from "../../../../src/statement/statement-cache.ts";

test.each(["", "set local jit = off; "])(
  "the catalog query after %j has the plan that is declared for it",
  (prefix) => {
    const text = prefix + catalogQuery("1 2");
    const empty = () => createPlans({ writingFunctions: [], readingFunctions: [] });
    const planIn = (plans: Plans) => {
      const plan = planFor(plans, text, "postgres");
      return { ...plan, usesLeft: 0, effects: plan.effects?.map(({ changes }) => changes) };
    };
    const declared = empty();
    declarePlan(declared, text, `${prefix}select 1`);
    expect(planIn(declared)).toEqual(planIn(empty()));
    expect(planIn(declared).cost).not.toBe(planFor(declared, "select 1", "postgres").cost);
  },
);
