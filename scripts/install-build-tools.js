/**
 * Lets `npm pack` work in a new clone: installs the few packages that the build needs, at the versions of the lock file.
 * `npm ci` would also install every runtime, server and framework of the tests. This file is JavaScript, because the
 * Node that runs TypeScript is one of those packages.
 */

import { execSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";

const BUILD_TOOLS = ["@types/node", "node", "rolldown", "typescript"];
/** An interrupted install stays here, where it is not taken for a complete one. */
const FOLDER = ".tmp/build-tools";

if (!BUILD_TOOLS.every((name) => existsSync(`node_modules/${name}`))) {
  const { devDependencies, allowScripts } = JSON.parse(readFileSync("package.json", "utf8"));
  const tools = Object.fromEntries(BUILD_TOOLS.map((name) => [name, devDependencies[name]]));
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(`${FOLDER}/package.json`, JSON.stringify({ devDependencies: tools, allowScripts }));
  copyFileSync("package-lock.json", `${FOLDER}/package-lock.json`);
  execSync("npm ci --include=dev --no-audit --no-fund", {
    cwd: FOLDER,
    // npm passes its options to scripts, and `npm pack --dry-run` also builds.
    env: { ...process.env, npm_config_dry_run: "false" },
    // The standard output of `npm pack` is the name of the tarball.
    stdio: ["ignore", process.stderr, process.stderr],
  });
  rmSync("node_modules", { recursive: true, force: true });
  renameSync(`${FOLDER}/node_modules`, "node_modules");
  rmSync(FOLDER, { recursive: true });
}
