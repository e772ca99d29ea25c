/**
 * The `doctor` subcommand: inspects databases, and prints findings with advice. It changes nothing on the servers.
 *
 * @module
 */

import { DEV_VARS, EnvFiles, type Variable } from "../env-files.ts";
import { EXIT, type ExitCode, usageError } from "../exit-code.ts";
import { currentTerminal, print, printDiagnostic, printJson } from "../terminal.ts";
import { findingsOf } from "./checks/all.ts";
import type { Application, InspectedServer, Inspection } from "./facts.ts";
import type { DoctorFinding, RenderedFinding } from "./finding.ts";
import { inspectTarget } from "./collect/inspect.ts";
import { withStalled } from "./collect/stalled.ts";
import { targetsIn, withDistinctNames } from "./collect/targets.ts";
import { reportOf } from "./report.ts";
import { ProgressLine } from "./progress-line.ts";
import { nameOfAddress } from "./format.ts";
import { namesOf, uncheckedVariables, type UrlVariable, urlVariables } from "./url-variables.ts";

/** The arguments of `holdfast doctor`. */
export interface DoctorArguments {
  /** URLs, or names of environment variables that hold them. */
  readonly urls: readonly string[];
  readonly application: Application;
}

/** The maximum number of hosts in the URLs; more is a usage error. All hosts are inspected concurrently. */
const MAX_SERVERS = 50;

/** Without an argument, the first of these variables that is set has the URL. `POSTGRES_URL` is Vercel's. */
const DEFAULT_NAMES = ["DATABASE_URL", "POSTGRES_URL"];

/** The facts collected at each address, the findings derived from them, and the exit code. */
export interface Diagnosis {
  readonly inspections: readonly Inspection[];
  readonly findings: readonly RenderedFinding[];
  readonly exitCode: ExitCode;
}

/** Inspects the databases and prints the report. */
export async function runDoctor(args: DoctorArguments, json: boolean): Promise<ExitCode> {
  const variables = urlVariables();
  const given = args.urls.length === 0 ? [defaultName(variables)] : args.urls;
  const { urls, sources } = urlsOf(given, variables);
  const unchecked = uncheckedVariables(variables, given, urls);
  for (const [name, source] of json ? [] : Object.entries(sources ?? {})) {
    printDiagnostic(`Using ${name} from ${source}`);
  }
  const { inspections, findings, exitCode } = await diagnose(urls, args.application, unchecked);
  if (json) printJson({ servers: inspections.map(toJson), findings, sources });
  else print(reportOf(inspections, findings, currentTerminal()));
  return exitCode;
}

/** Inspects all hosts of the URLs concurrently, then runs the checks on the collected facts. */
export async function diagnose(
  urls: readonly string[],
  application: Application,
  notes: readonly DoctorFinding[] = [],
): Promise<Diagnosis> {
  const parsed = urls.map((url, i) => targetsIn(url, i + 1));
  const targets = withDistinctNames(parsed.flatMap((result) => "code" in result ? [] : result));
  if (targets.length > MAX_SERVERS) {
    throw usageError(`The URLs name ${targets.length} servers, but the limit is ${MAX_SERVERS}`);
  }
  const progress = new ProgressLine(targets.map(({ urlHost }) => urlHost.name));
  const firstPass = await Promise.all(targets.map(async (target) => {
    const result = await inspectTarget(target);
    progress.remove(target.urlHost.name);
    return result;
  }));
  progress.end();
  const inspections = await withStalled(
    firstPass,
    async (i) => targets[i] && await inspectTarget(targets[i]),
  );
  const urlFindings = parsed.flatMap((result) => "code" in result ? [result] : []);
  const findings = findingsOf(inspections, [...urlFindings, ...notes], application, Date.now());
  return { inspections, findings, exitCode: exitCodeOf(inspections, findings) };
}

function exitCodeOf(
  inspections: readonly Inspection[],
  findings: readonly RenderedFinding[],
): ExitCode {
  if (!findings.some(({ level }) => level === "problem")) return EXIT.success;
  return inspections.some((result) => "servers" in result) ? EXIT.failure : EXIT.unreachable;
}

/**
 * Resolves the arguments that name a variable, and says where those that a `.env` file has are from. Passing a name
 * instead of a URL keeps the password out of the process list and the shell history.
 */
function urlsOf(
  args: readonly string[],
  variables: readonly UrlVariable[],
): { urls: string[]; sources: Record<string, string> | undefined } {
  let sources: Record<string, string> | undefined;
  const urls = args.map((given) => {
    const isName = /^[A-Z_][A-Z0-9_]*$/.test(given) || variables.some(({ name }) => name === given);
    if (!isName) return given;
    const found = lookUp(given);
    if (found === undefined) throw missingUrl(given, variables);
    if (found.source !== undefined) (sources ??= {})[given] = found.source;
    return found.value;
  });
  return { urls, sources };
}

function defaultName(variables: readonly UrlVariable[]): string {
  const name = DEFAULT_NAMES.find((one) => lookUp(one) !== undefined);
  if (name === undefined) throw missingUrl(DEFAULT_NAMES.join(" or "), variables);
  return name;
}

function lookUp(name: string): Variable | undefined {
  return new EnvFiles().get(name) ?? new EnvFiles(".", [DEV_VARS]).get(name);
}

function missingUrl(wanted: string, variables: readonly UrlVariable[]): Error {
  const others = variables.length === 0
    ? ""
    : `. You can also pass the name of a variable that has one: ${namesOf(variables)}`;
  return usageError(
    `The database URL is missing: pass it as an argument, or set ${wanted} in the environment, or in .env.local, .env or .dev.vars of this folder${others}`,
  );
}

/**
 * One address's entry in the `--json` output. A load balancer's entry has the fields of its first server, and lists all
 * its servers in `behind`.
 */
function toJson(result: Inspection): object {
  const name = nameOfAddress(result.urlHost.host, result.urlHost.port);
  if (!("servers" in result)) return { server: name };
  const behind = result.servers.map((server) => factsOf(server.behind ?? name, server));
  return behind.length === 1 ? { ...behind[0] } : { ...behind[0], server: name, behind };
}

function factsOf(name: string, server: InspectedServer): object {
  const { role, settings, vitals, pooler, roundTripMs, firstMs } = server;
  return {
    server: name,
    role: role.role,
    version: settings.version,
    platform: settings.platform?.kind === "unnamed" ? undefined : settings.platform?.name,
    pooler,
    timeline: role.generation ?? role.timeline,
    roundTripMs: Number(roundTripMs.toFixed(2)),
    connectMs: Math.round(firstMs),
    lagMs: vitals.lagMs,
    connectionsUsed: vitals.connectionsUsed,
    connectionsMax: vitals.connectionsMax,
  };
}
