/**
 * `npm run demo`: watch holdfast over a real PostgreSQL cluster whose servers die and come back.
 *
 * @module
 */

import process from "node:process";
import { whyNoCluster } from "../../test/support/cluster/mod.ts";
import { type DemoOptions, HELP, parse } from "./args.ts";
import { type Audience, runDemo } from "./demo.ts";
import { runEndless } from "./endless.ts";
import { paceFor, paceInWords } from "./pace.ts";
import { report, reportUpkeep } from "./report.ts";
import { openScreen } from "./screen.ts";
import { plainLine } from "./table.ts";
import { promisesKept } from "./tally.ts";
import { runStep } from "./timeline.ts";
import { line } from "./words.ts";

const REDRAW_MS = 250;
const PLAIN_LINE_MS = 2_000;
/** The shell's conventional exit code after Ctrl-C: 128 + SIGINT. */
const INTERRUPTED = 130;

/** Selects the progress output: none for `--json`, a live table on a terminal, otherwise plain lines. */
function audienceFor(options: DemoOptions): Audience & { close(): void } {
  const { stdout } = process;
  if (options.json) return { everyMs: 0, show: () => {}, hear: () => {}, close: () => {} };
  if (stdout.isTTY) {
    const screen = openScreen(stdout, process.env["NO_COLOR"] === undefined);
    return { everyMs: REDRAW_MS, show: screen.show, hear: () => {}, close: screen.close };
  }
  return {
    everyMs: PLAIN_LINE_MS,
    show: (picture) => console.log(plainLine(picture)),
    hear: (event) => console.log(line(event)),
    close: () => {},
  };
}

/** Runs `--serve` and returns the exit code. An interrupt is the normal end of this mode. */
async function serveUntil(signal: AbortSignal, options: DemoOptions): Promise<number> {
  const isKept = await runEndless(options, (line) => console.log(line), signal);
  console.log("Every server is stopped and the folder removed.");
  return isKept ? 0 : 1;
}

/** Runs the timeline and the second act, and returns the exit code. */
async function runOnce(signal: AbortSignal, options: DemoOptions): Promise<number> {
  const audience = audienceFor(options);
  const result = await runDemo(options, audience, signal).finally(() => audience.close());
  const print = options.json ? () => {} : console.log;
  print(["", ...reportUpkeep(result), ...report(result)].join("\n"));
  // Loading workerd's tools would delay the start of the first act.
  const { failedReads, reportIsolates, runIsolates } = await import("./isolates.ts");
  const isolates = await runStep("fresh isolates", () => runIsolates(print, signal));
  print(reportIsolates(isolates).join("\n"));
  if (options.json) console.log(JSON.stringify({ ...result, isolates }, null, 2));
  return promisesKept(result) && result.readErrors + failedReads(isolates) === 0 ? 0 : 1;
}

async function main(options: DemoOptions): Promise<number> {
  const missing = whyNoCluster();
  if (missing !== undefined) {
    console.error(missing);
    return 1;
  }
  const interrupted = new AbortController();
  const onSignal = (): void => {
    // A second signal exits immediately. The cluster's exit hook still cleans up.
    if (interrupted.signal.aborted) process.exit(INTERRUPTED);
    interrupted.abort();
  };
  process.on("SIGINT", onSignal);
  process.on("SIGTERM", onSignal);
  if (!options.json) {
    // On a terminal, the live table already shows the settings.
    if (!process.stdout.isTTY && !options.serve) console.log(paceInWords(paceFor(options.seconds)));
    console.log("Building a primary and two streaming replicas …\n");
  }
  try {
    return await (options.serve ? serveUntil : runOnce)(interrupted.signal, options);
  } catch (error) {
    if (interrupted.signal.aborted) {
      console.error("Interrupted; every server is stopped and the folder removed.");
      return INTERRUPTED;
    }
    console.error(`The demo stopped. ${error instanceof Error ? error.message : String(error)}`);
    return 1;
  } finally {
    process.off("SIGINT", onSignal);
    process.off("SIGTERM", onSignal);
  }
}

const command = parse(process.argv.slice(2));
switch (command.kind) {
  case "help":
    console.log(HELP);
    break;
  case "wrong":
    console.error(`${command.message}\n\n${HELP}`);
    process.exitCode = 2;
    break;
  case "run":
    process.exitCode = await main(command.options);
    break;
  default:
    command satisfies never;
}
