/**
 * `npm run test:platforms`: holdfast and the bare drivers in front of a cluster that Patroni runs.
 */

import { loadavg } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { textOf } from "../../../scripts/page-table.ts";
import { ROOT } from "../../../scripts/step.ts";
import { HELP, type Options, parse } from "./args.ts";
import { updateDocs } from "./docs.ts";
import { complaintsOf, judge, seconds } from "./judge.ts";
import { DEFAULT_TIMING_PLAN, shortTimingPlan } from "./plans.ts";
import { play, titleOf } from "./play.ts";
import { Platform } from "./servers/platform.ts";
import { whyNoPlatform } from "./servers/programs.ts";
import type { Result } from "./table.ts";
import { keepLogs, keepTimelines } from "./timeline.ts";
import { DRIVERS, nameOf } from "./ways.ts";

async function main(options: Options): Promise<number> {
  const missing = whyNoPlatform();
  if (missing !== undefined) {
    console.error(missing);
    return 1;
  }
  const plan = options.defaultTiming
    ? DEFAULT_TIMING_PLAN
    : shortTimingPlan(options.events, options.ways);
  const [loadBefore = 0] = loadavg();
  const kept = join(ROOT, ".tmp", `platforms-${new Date().toISOString().replaceAll(":", "")}`);
  const results: Result[] = [];
  const complaints: string[] = [];
  say("starting the cluster");
  await using platform = await Platform.start(DRIVERS, plan.timings);
  try {
    for (const round of plan.rounds) {
      const title = titleOf(round);
      const run = await play(platform, round, plan.contestants, (step) => say(`${title}: ${step}`));
      const verdicts = judge(run, plan.allowed);
      const found = verdicts.flatMap((verdict) =>
        complaintsOf(verdict).map((text) =>
          `FAULT  ${title}, ${verdict.way}, ${nameOf(verdict)}: ${text}`
        )
      );
      results.push({ ...round, verdicts });
      complaints.push(...found);
      if (found.length > 0 || options.keep) keepTimelines(join(kept, title), run);
    }
    if (options.update) updateDocs(plan, results, loadBefore);
  } catch (error) {
    complaints.push(`BROKEN OFF  ${error instanceof Error ? error.stack : String(error)}`);
  }
  console.log(`\n${textOf(plan.table(results))}\n`);
  console.log(complaints.length === 0 ? "No fault." : complaints.join("\n"));
  if (complaints.length > 0 || options.keep) {
    keepLogs(kept, platform);
    console.log(`Timelines and logs: ${kept}`);
  }
  return complaints.length === 0 ? 0 : 1;
}

/** Progress goes to stderr, so that stdout is the result. */
function say(line: string): void {
  console.error(`${seconds(performance.now()).padStart(9)}  ${line}`);
}

const options = parse(process.argv.slice(2));
if (typeof options === "string") {
  console.error(`${options}\n\n${HELP}`);
  process.exitCode = 2;
} else if (options.help) console.log(HELP);
else process.exitCode = await main(options);
