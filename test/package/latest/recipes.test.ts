/** What can be said of the manual's recipes without installing a framework. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { blocksIn } from "../docs/blocks.ts";
import { FRAMEWORKS } from "./recipes/frameworks.ts";
import { fileOf } from "./recipes/recipe.ts";

test("every block of docs/frameworks.md is a file of an application", () => {
  const used = Object.values(FRAMEWORKS).flatMap(({ files }) => Object.values(files));
  expect(
    blocksIn("docs/frameworks.md").filter(({ text }) => !used.includes(text.replace(/^.*\n/, ""))),
  ).toEqual([]);
});

test("examples/next has the manual's helper", () => {
  const helper = fileOf("session.ts").replace('"./db"', '"./database"');
  expect(readFileSync(join(ROOT, "examples/next/session.ts"), "utf8")).toContain(helper);
});
