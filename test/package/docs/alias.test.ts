/** The manual's package that stands in for `postgres`, beside the packed package. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "../../../scripts/step.ts";
import { installPacked } from "../packed.ts";
import { blocksIn } from "./blocks.ts";

const PROGRAM = `
  import { createRequire } from "node:module";
  import aliased, { PostgresError } from "postgres";
  import own from "holdfast/compat/postgres";
  import { connect } from "holdfast/postgres";
  import { postgresJs } from "holdfast/postgres-js";
  const required = createRequire(import.meta.url)("postgres");
  console.log(aliased === own, required === own, PostgresError === own.PostgresError);
  try {
    connect(postgresJs("postgres://app@127.0.0.1/shop"));
  } catch (error) {
    console.log(error.message);
  }`;

test("import and require get the drop-in, and holdfast/postgres-js refuses it", async () => {
  using project = await installPacked([]);
  const folder = join(project.folder, "node_modules/postgres");
  const block = blocksIn("docs/reference/drop-ins.md").find(({ text }) =>
    text.includes("index.cjs")
  );
  mkdirSync(folder);
  for (const [, name = "", text = ""] of block?.text.matchAll(/^\/\/ (.+)\n((?:.+\n)+)/gm) ?? []) {
    writeFileSync(join(folder, name), text);
  }
  writeFileSync(join(project.folder, "aliased.mjs"), PROGRAM);
  const { stdout, stderr } = await run("node", ["aliased.mjs"], project.folder);
  expect(stderr).toBe("");
  expect(stdout).toMatch(/^true true true\n.*an alias of holdfast\/compat\/postgres/);
}, 600_000);
