/**
 * Dispatches the command line to a subcommand, and converts errors to exit codes.
 *
 * @module
 */

import { type CommandLine, readArgs } from "./args.ts";
import { type ApiClient, createApiClient } from "./api-client.ts";
import { CommandError, EXIT, type ExitCode } from "./exit-code.ts";
import { HELP } from "./help.ts";
import { manifest } from "./manifest.ts";
import { isHealthy, type StatsResponse, statusText } from "./status-table.ts";
import { runQuery } from "./query.ts";
import { failOver, isolateOrRelease } from "./admin-commands.ts";
import {
  apiInEnvFiles,
  currentTerminal,
  print,
  printDiagnostic,
  printJson,
  tokenFrom,
  urlFrom,
} from "./terminal.ts";
import { printNewToken } from "./token.ts";
import { watch } from "./watch.ts";

/** Runs the command, prints any error to stderr, and resolves to the exit code. Never rejects. */
export async function run(args: readonly string[]): Promise<ExitCode> {
  try {
    return await dispatch(readArgs(args));
  } catch (error) {
    const failure = error instanceof CommandError
      ? error
      : new CommandError(EXIT.failure, String(error));
    if (args.includes("--json")) {
      printDiagnostic(JSON.stringify({ error: failure.problem ?? { message: failure.message } }));
    } else printDiagnostic(`holdfast: ${failure.message}`);
    return failure.exitCode;
  }
}

async function dispatch({ subcommand, url, tokenFile, json }: CommandLine): Promise<ExitCode> {
  const api = (): ApiClient => {
    // A command that may change something does not take its target from the folder that it happens to run in.
    const onlyReads = subcommand.name === "status" || subcommand.name === "watch";
    const found = onlyReads && (url ?? tokenFile) === undefined ? apiInEnvFiles(json) : undefined;
    return createApiClient(urlFrom(url ?? found?.url), tokenFrom(tokenFile, found?.token));
  };
  switch (subcommand.name) {
    case "help":
      print(HELP.trimEnd());
      return EXIT.success;
    case "version":
      print(manifest().version);
      return EXIT.success;
    case "token":
      return await printNewToken(json);
    case "status":
      return await printStatus(api(), json);
    case "watch":
      return await watch(api(), json);
    case "isolate":
    case "release":
      return await isolateOrRelease(api(), subcommand, json);
    case "failover":
      return await failOver(api(), subcommand, json);
    case "query":
      return await runQuery(api(), subcommand, json);
    case "doctor": {
      // Imported lazily: no other subcommand needs the PostgreSQL driver.
      const { runDoctor: examine } = await import("./doctor/doctor.ts");
      return await examine(subcommand, json);
    }
    default:
      return subcommand satisfies never;
  }
}

async function printStatus(api: ApiClient, json: boolean): Promise<ExitCode> {
  // The route guarantees this type.
  const read = async () => await (await api.request("/stats")).json() as StatsResponse;
  let stats = await read();
  if (stats.endpoints.every(({ role }) => role === "unknown")) {
    // Before its first call a client knows no role. `/ready` asks the servers; if it fails, the statistics show why.
    await api.request("/ready").then((response) => response.text(), () => {});
    stats = await read();
  }
  if (json) printJson(stats);
  else print(statusText(stats, currentTerminal()));
  return isHealthy(stats) ? EXIT.success : EXIT.failure;
}
