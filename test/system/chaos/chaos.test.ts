/**
 * A short chaos run. The seed fixes which faults come, not what the servers make of them; `npm run chaos`
 * draws others.
 */

import process from "node:process";
import { expect, test } from "vitest";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { SEED as USUAL_SEED } from "../../support/seed.ts";
import { lines, summarise } from "./report.ts";
import { runChaos } from "./run.ts";
import { story } from "./story.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** More by hand. */
const MINUTES = Number(process.env["HOLDFAST_CHAOS_MINUTES"] ?? 0.4);
const SEED = Number(process.env["HOLDFAST_CHAOS_SEED"] ?? USUAL_SEED);
/** To start, to mend what was struck last, and to read everything. */
const MARGIN_MS = 240_000;

test.skipIf(missing)(
  `a chaos run violates no invariant ${missing ?? ""}`,
  { timeout: MINUTES * 60_000 + MARGIN_MS },
  async () => {
    const options = {
      minutes: MINUTES,
      seed: SEED,
      clients: 2,
      promoter: "holdfast",
      json: false,
    } as const;
    const log: string[] = [];
    const ran = await runChaos(options, (line) => log.push(line));
    console.log([...log, ...lines(summarise(options, ran))].join("\n"));
    const stories = ran.violations.slice(0, 3).map((each) => story(each, ran).join("\n"));
    expect(stories).toEqual([]);
    expect(ran.history.ops.length).toBeGreaterThan(100);
  },
);
