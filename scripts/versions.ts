/**
 * `npm run test:versions [-- 13 17]`: runs the connector contract on the named major versions of PostgreSQL, by default on
 * 13 to 18. micromamba installs them from conda-forge. Exits 1 if a version fails or cannot be installed.
 */

import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run, show } from "./step.ts";

const MAJORS = ["13", "14", "15", "16", "17", "18"];
const CONTRACTS = [
  "test/adapters/contract/postgres.test.ts",
  "test/adapters/contract/postgres-js.test.ts",
];
const CREATE = ["create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge"];

/** Resolves to the version's line of the summary. */
async function testOn(major: string, prefix: string): Promise<string> {
  if (await show("micromamba", [...CREATE, "--prefix", prefix, `postgresql=${major}`]) !== 0) {
    return `FAILED  PostgreSQL ${major} could not be installed: it needs micromamba and conda-forge`;
  }
  process.env["HOLDFAST_PGBIN"] = join(prefix, "bin");
  const { stdout } = await run(join(prefix, "bin", "pg_config"), ["--version"]);
  const code = await show("node", ["scripts/test.ts", ...CONTRACTS]);
  return `${code === 0 ? "passed" : "FAILED"}  ${stdout.trim()}`;
}

const named = process.argv.slice(2);
// Under root the servers run as another user, who may have no access to the repository.
const folder = mkdtempSync(join(tmpdir(), "holdfast-versions-"));
chmodSync(folder, 0o755);
const lines: string[] = [];
for (const major of named.length > 0 ? named : MAJORS) {
  lines.push(await testOn(major, join(folder, major)));
}
rmSync(folder, { recursive: true, force: true });

console.log(`\n${lines.join("\n")}`);
process.exitCode = lines.every((line) => line.startsWith("passed")) ? 0 : 1;
