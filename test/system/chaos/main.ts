/**
 * `npm run chaos`: what holds when everything fails.
 */

import process from "node:process";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import type { Violation } from "./checks/violation.ts";
import { type ChaosOptions, HELP, parse } from "./args.ts";
import { lines, summarise } from "./report.ts";
import { runChaos } from "./run.ts";
import { story } from "./story.ts";

async function main(options: ChaosOptions): Promise<number> {
  const missing = whyNoCluster();
  if (missing !== undefined) {
    console.error(missing);
    return 1;
  }
  const began = performance.now();
  const say = (line: string): void => {
    if (options.json) return;
    console.log(`${((performance.now() - began) / 1_000).toFixed(1).padStart(7)} s  ${line}`);
  };
  say(`seed ${options.seed}`);
  const ran = await runChaos(options, say);
  const summary = summarise(options, ran);
  if (options.json) console.log(JSON.stringify(summary, null, 2));
  else console.log(["", ...lines(summary)].join("\n"));
  const stories = firstOfEachRule(ran.violations).flatMap((each) => story(each, ran));
  if (stories.length > 0) console.error(["", ...stories].join("\n"));
  return ran.violations.length === 0 ? 0 : 1;
}

/** One broken rule is often broken again and again. */
function firstOfEachRule(violations: readonly Violation[]): readonly Violation[] {
  const firsts = new Map<string, Violation>();
  for (const violation of violations) {
    if (!firsts.has(violation.rule)) firsts.set(violation.rule, violation);
  }
  return [...firsts.values()];
}

const command = parse(
  process.argv.slice(2),
  () => 1 + Math.floor(Math.random() * 1_000_000),
);
switch (command.kind) {
  case "help":
    console.log(HELP);
    break;
  case "wrong":
    console.error(`${command.message}\n\n${HELP}`);
    process.exitCode = 2;
    break;
  case "run":
    // Left to end by itself, Node 24 sometimes spins in its own teardown (CleanupHandles) after clients were killed.
    process.exit(await main(command.options));
    break;
  default:
    command satisfies never;
}
