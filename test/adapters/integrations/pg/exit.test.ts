/** When a process with an idle pool exits: as with `pg.Pool`, the pool's own options decide. */

import { execFile } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import type { ExitPlan } from "./exit-child.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const CHILD = fileURLToPath(new URL("exit-child.ts", import.meta.url));
const LONG = { idleTimeoutMillis: 3_600_000 };
const SHORT = { idleTimeoutMillis: 200 };
const EXITS = { ...LONG, allowExitOnIdle: true };
const SET = "set application_name = 'mine'";

const CASES: readonly (readonly [string, ExitPlan, string])[] = [
  ["at once with allowExitOnIdle", { options: EXITS }, ""],
  [
    "at once with the holdfast client's allowExitOnIdle",
    { options: LONG, allowExitOnIdle: true },
    "",
  ],
  ["at once, although a client keeps its settings", { options: EXITS, first: SET }, ""],
  ["after idleTimeoutMillis by default", { options: SHORT }, "removed\n"],
  ["after idleTimeoutMillis, with settings too", { options: SHORT, first: SET }, "removed\n"],
  ["when the pool is ended", { options: LONG, closes: "pool" }, "removed\n"],
  ["when the holdfast client is closed", { options: LONG, closes: "holdfast" }, ""],
];

describe.skipIf(missing)(`a process with an idle pool ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  for (const [when, plan, last] of CASES) {
    test(`exits ${when}`, async ({ signal }) => {
      const args = [CHILD, cluster.primary.url(), JSON.stringify(plan)];
      const { stdout } = await promisify(execFile)(process.execPath, args, { signal });
      expect(stdout).toBe(`answered\n${last}`);
    });
  }
});
