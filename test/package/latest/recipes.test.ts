/** What can be said of the manual's recipes without installing a framework. */

import { expect, test } from "vitest";
import { blocksIn } from "../docs/blocks.ts";
import { FRAMEWORKS } from "./recipes/frameworks.ts";

test("every block of docs/frameworks.md is a file of an application", () => {
  const used = Object.values(FRAMEWORKS).flatMap(({ files }) => Object.values(files));
  expect(
    blocksIn("docs/frameworks.md").filter(({ text }) => !used.includes(text.replace(/^.*\n/, ""))),
  ).toEqual([]);
});
