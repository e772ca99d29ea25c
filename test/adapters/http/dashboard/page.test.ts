import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { PAGE, PAGE_POLICY } from "../../../../adapters/http/dashboard/page.ts";
import { buildPage } from "../../../../scripts/dashboard.ts";

test("the committed page equals a fresh build of dashboard/", async () => {
  // Not so: `node scripts/dashboard.ts --update`
  expect({ page: PAGE, policy: PAGE_POLICY }).toEqual(await buildPage());
});

test("the page is under 30 kB gzipped, and includes Preact's licence", () => {
  expect(gzipSync(PAGE).length).toBeLessThan(30_000);
  expect(PAGE).toMatch(/preact: MIT License, Copyright \(c\) 2015/);
});
