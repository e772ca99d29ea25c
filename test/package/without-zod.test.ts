/** The packed package in a project that has Hono, but neither `zod` nor `@hono/zod-openapi`. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, test } from "vitest";
import { run } from "../../scripts/step.ts";
import { installPacked } from "./packed.ts";

const PROGRAM = `import { Hono } from "hono";
import { createHoldfast } from "holdfast";
import { holdfastMiddleware } from "holdfast/hono-middleware";
import { scripted } from "holdfast/scripted";
const db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector: scripted() }] });
const app = new Hono().use(holdfastMiddleware(db));
app.get("/", async (c) => c.text((await c.var.db.query("select 1")).servedBy));
console.log(await (await app.request("/")).text());
await db.close();
`;

test("the middleware runs without zod, unbundled and in a bundle", async () => {
  using project = await installPacked(["hono"]);
  const { folder } = project;
  expect(await run("node", ["-e", 'import("zod")'], folder)).toMatchObject({ code: 1 });
  writeFileSync(join(folder, "app.js"), PROGRAM);
  await build({
    absWorkingDir: folder,
    entryPoints: ["app.js"],
    outfile: "bundle.js",
    bundle: true,
    minify: true,
    format: "esm",
  });
  for (const file of ["app.js", "bundle.js"]) {
    expect(await run("node", [file], folder)).toMatchObject({ code: 0, stdout: "a\n" });
  }
}, 300_000);
