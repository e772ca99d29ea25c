/**
 * The subcommands that need the `admin` scope: `isolate`, `release` and `failover`.
 *
 * @module
 */

import type { EndpointStats, FailoverReport, IsolationResult } from "../../../mod.ts";
import type { FailoverPreview } from "../../shared/api-format/operator.ts";
import type { Subcommand } from "./args.ts";
import type { ApiClient } from "./api-client.ts";
import { CommandError, EXIT, type ExitCode, usageError } from "./exit-code.ts";
import { milliseconds, type StatsResponse } from "./status-table.ts";
import { print, printDiagnostic, printJson, promptYesNo } from "./terminal.ts";
import { escapeControls } from "../../../src/model/escape-controls.ts";

/** Takes an endpoint out of rotation (`isolate`), or puts it back (`release`). */
export async function isolateOrRelease(
  api: ApiClient,
  { name, id }: Extract<Subcommand, { readonly name: "isolate" | "release" }>,
  json: boolean,
): Promise<ExitCode> {
  const response = await api.request(`/endpoints/${encodeURIComponent(id)}/${name}`, {
    method: "POST",
  });
  // The route guarantees this type.
  const body = await response.json() as IsolationResult & { readonly endpoint: EndpointStats };
  if (json) printJson(body);
  else if (name === "release") {
    const state = body.endpoint.health === "down"
      ? ", but it does not answer"
      : ": it can receive calls again";
    print(`${escapeControls(id)} is released${state}`);
  } else print(`${escapeControls(id)} is isolated: it receives no calls until it is released`);
  if (body.reach === "process") {
    printDiagnostic(
      "This applies only to the process that handled the request: it has no store that supports operator commands",
    );
  }
  if (name === "isolate" && body.endpoint.role === "primary") {
    printDiagnostic(`${id} is the primary: writes fail until it is released`);
  }
  return EXIT.success;
}

/**
 * The timeout of the failover request. It is well above the server's own 30-second limit for a failover, so that the
 * command receives the outcome.
 */
const TIMEOUT_MS = 90_000;

/** Promotes an endpoint to primary, after a confirmation prompt unless `--yes` was passed. */
export async function failOver(
  api: ApiClient,
  { to, from: given, isConfirmed }: Extract<Subcommand, { readonly name: "failover" }>,
  json: boolean,
): Promise<ExitCode> {
  const stats = await (await api.request("/stats")).json() as StatsResponse; // the route guarantees this type
  const from = given ?? rivalOf(stats, to) ?? primaryOf(stats);
  if (from === to) {
    throw new CommandError(EXIT.failure, `${to} is already the primary`);
  }
  for (const id of [from, to]) requireEndpoint(stats, id);
  const preview = await api.request(`/failover?${new URLSearchParams({ from, to })}`);
  const { obstacle, steps, risks, isLossless } = await preview.json() as FailoverPreview; // the route guarantees this type
  if (obstacle !== undefined) throw new CommandError(EXIT.failure, obstacle);
  const numbered = steps.map((step, index) => `${index + 1}. ${step}`);
  // With --yes, a script's log still has what may have been lost.
  const lines = isConfirmed ? (isLossless || json ? [] : risks) : [...numbered, ...risks];
  for (const line of lines) printDiagnostic(line);
  if (!isConfirmed) {
    if (!(await promptYesNo("Continue?"))) {
      printDiagnostic("Failover cancelled");
      return EXIT.failure;
    }
  }
  const response = await api.request("/failover", {
    method: "POST",
    body: { from, to },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const report = await response.json() as FailoverReport; // the route guarantees this type
  if (json) printJson(report);
  else print(reportOf(report));
  return EXIT.success;
}

/**
 * The endpoint to fail over from: the primary or, if there is none, the first endpoint with the role `outdated` (a
 * former primary, or a replica on an older timeline).
 */
function primaryOf({ primary, endpoints }: StatsResponse): string {
  const last = primary ?? endpoints.find(({ role }) => role === "outdated")?.id;
  if (last !== undefined) return last;
  throw usageError("The previous primary is unknown: pass --from");
}

function requireEndpoint({ endpoints }: StatsResponse, id: string): void {
  if (endpoints.some((endpoint) => endpoint.id === id)) return;
  const known = endpoints.map((endpoint) => endpoint.id).join(", ");
  throw new CommandError(
    EXIT.failure,
    `There is no endpoint "${id}". Endpoints: ${known}`,
  );
}

function reportOf({ to, promoted, elapsedMs, pauseMs }: FailoverReport): string {
  const pause = pauseMs === undefined ? "" : `; writes waited ${milliseconds(pauseMs)}`;
  const how = promoted ? "" : " (roles only: no database was promoted)";
  return `${escapeControls(to)} is the primary now, after ${milliseconds(elapsedMs)}${pause}${how}`;
}

/** A second primary beside `to`, if `to` has that role already. The command then settles it for all clients. */
function rivalOf(
  { primary, disputed, endpoints, alerts }: StatsResponse,
  to: string,
): string | undefined {
  if (primary !== to) return undefined;
  if (disputed !== undefined) return disputed.find((id) => id !== to);
  if (!alerts.firing.includes("secondPrimary")) return undefined;
  return endpoints.find(({ role, health, replicationStopped }) =>
    role === "outdated" && health !== "down" && !replicationStopped
  )?.id;
}
