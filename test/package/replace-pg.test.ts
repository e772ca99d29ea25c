/** The manual's recipe for a dependency that loads `pg` itself, on the packed package. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../scripts/step.ts";
import { startCluster, whyNoCluster } from "../support/cluster/mod.ts";
import { installPacked } from "./packed.ts";

const RECIPE = /```text\n(import \{ createRequire[^]*?)```/.exec(
  readFileSync(new URL("../../docs/pg.md", import.meta.url), "utf8"),
)?.[1] ?? "";

const FILES = {
  "replace-pg.mjs": RECIPE,
  "node_modules/library/node_modules/pg/index.js": `throw new Error("the library's own copy");`,
  "node_modules/library/required.cjs": `module.exports = require("pg");`,
  "node_modules/library/imported.mjs": `export { default, Client, Pool } from "pg";`,
  "main.mjs": `import required from "library/required.cjs";
import * as imported from "library/imported.mjs";
import Cursor from "pg-cursor";
for (const { Client, Pool } of [required, imported, imported.default]) {
  const client = new Client(process.argv[2]), pool = new Pool({ connectionString: process.argv[2] });
  await client.connect();
  const rows = await client.query(new Cursor("select")).read(2);
  console.log(rows.length, (await pool.query("select")).rowCount, !!client.holdfast, !!pool.holdfast);
  await Promise.all([client.end(), pool.end()]);
}`,
};

test.skipIf(whyNoCluster())(
  "a dependency that imports or requires pg gets holdfast's classes",
  async () => {
    using project = await installPacked(["pg", "pg-cursor"]);
    const cluster = await startCluster({ replicas: 0 });
    onTestFinished(() => cluster.stop());
    for (const [name, text] of Object.entries(FILES)) {
      const file = join(project.folder, name);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
    const args = ["--import", "./replace-pg.mjs", "main.mjs", cluster.primary.url()];
    expect(await run("node", args, project.folder))
      .toMatchObject({ code: 0, stderr: "", stdout: "1 1 true true\n".repeat(3) });
  },
  240_000,
);
