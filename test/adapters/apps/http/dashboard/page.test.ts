import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { PAGE, PAGE_POLICY } from "../../../../../adapters/apps/http/dashboard/page.ts";
import { buildPage } from "../../../../../scripts/dashboard.ts";

test("the committed page equals a fresh build of dashboard/", async () => {
  // Not so: `node scripts/dashboard.ts --update`
  expect({ page: PAGE, policy: PAGE_POLICY }).toEqual(await buildPage());
});

test("the page includes Preact's licence", () => {
  console.log(`${gzipSync(PAGE).length} bytes, gzipped`);
  expect(PAGE).toMatch(/preact: MIT License, Copyright \(c\) 2015/);
});
