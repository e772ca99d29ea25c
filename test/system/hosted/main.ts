/** `npm run test:hosted`: checks a database that the user names. `docs/matrix.md` says what it does there. */

import { constants } from "node:os";
import { Report, type Summary } from "./report.ts";
import { runRoute } from "./run-route.ts";
import { readTarget, type Target, UsageError } from "./target.ts";

const USAGE =
  `Usage: HOLDFAST_HOSTED_URL=<url> npm run test:hosted [-- postgres | neon | planetscale]

Runs the connector's contract and tries the stand-ins' assumptions, in tables of its own that it removes.
It needs a role that may create tables. An argument selects one connector.

  HOLDFAST_HOSTED_URL              postgres://user:password@host/database for Neon or any other PostgreSQL,
                                   mysql://user:password@host/database for PlanetScale
  HOLDFAST_HOSTED_REPLICA_URL      optional: a replica of it, to try lag and reads with a cookie
  HOLDFAST_HOSTED_SQL_URL          only for a Neon proxy of your own: the connector's option sqlUrl
  HOLDFAST_HOSTED_REPLICA_SQL_URL  the same for the replica

DATABASE_URL and libpq's variables, such as PGHOST, are ignored.`;

const USAGE_EXIT_CODE = 2;

/** The driver would complete the URL with these, and so send another database's password or settings. */
function forgetLibpqVariables(): void {
  for (const name of Object.keys(process.env)) {
    if (name.startsWith("PG")) delete process.env[name];
  }
}

/** Turns what would end the process before the removal into a request to stop. Its reason is the exit code. */
function stopRequests(report: Report): AbortSignal {
  const stop = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // Repeats are ignored: one Ctrl-C arrives twice, from the terminal and from npm.
    process.on(name, () => {
      if (!stop.signal.aborted) {
        report.heading("Stopping after this check, and removing the tables.");
      }
      stop.abort(128 + constants.signals[name]);
    });
  }
  process.stdout.on("error", () => stop.abort(1));
  process.on("uncaughtException", (error) => {
    report.failed("An unexpected error", error);
    stop.abort(1);
  });
  // A case that fails early no longer awaits the statement that it has started.
  process.on("unhandledRejection", (error) => report.failed("An abandoned statement", error));
  return stop.signal;
}

async function checkTarget(target: Target): Promise<number> {
  const report = new Report(target);
  const stop = stopRequests(report);
  const summaries: Summary[] = [];
  for (const route of target.routes) {
    const summary = await runRoute(route, report, stop);
    if (stop.aborted) return Number(stop.reason);
    if (summary !== undefined) summaries.push(summary);
  }
  report.rows(summaries);
  return report.hasFailures ? 1 : 0;
}

async function main(args: readonly string[]): Promise<number> {
  if (args.includes("--help")) {
    console.log(USAGE);
    return 0;
  }
  forgetLibpqVariables();
  try {
    return await checkTarget(readTarget(process.env, args));
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    console.log(`${error.message}\n\n${USAGE}`);
    return USAGE_EXIT_CODE;
  }
}

const exitCode = await main(process.argv.slice(2));
// A check that timed out may still have a request open.
process.stdout.write("", () => process.exit(exitCode));
