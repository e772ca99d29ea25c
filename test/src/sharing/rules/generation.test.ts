import { expect, test } from "vitest";
import { Stage } from "./stage.ts";

function primary(generation?: number) {
  const role = { role: "primary", agoMs: 0 } as const;
  return { primary: { role: generation === undefined ? role : { ...role, generation } } };
}

test("a lower generation does not replace a higher one that is still reported", () => {
  const stage = new Stage();
  stage.report("a0", primary(2));
  stage.at(1_000).report("a1", primary(1));
  expect(stage.entry("primary")?.role).toMatchObject({ role: "primary", generation: 2 });
  stage.at(2_000).report("a1", primary());
  expect(stage.entry("primary")?.role).toMatchObject({ generation: 2, agoMs: 0 });
  stage.at(3_000).report("a1", primary(3));
  expect(stage.entry("primary")?.role).toMatchObject({ generation: 3 });
});

test("a replica report replaces a primary report of any generation", () => {
  const stage = new Stage();
  stage.report("a0", primary(2));
  stage.at(1_000).report("a1", { primary: { role: { role: "replica", agoMs: 0 } } });
  expect(stage.entry("primary")?.role).toEqual({ role: "replica", agoMs: 0 });
});
