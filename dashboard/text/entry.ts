/**
 * Converts events to entries of the event log.
 *
 * @module
 */

import type { HoldfastEvent } from "../../mod.ts";
import { alertValue, count, duration } from "./numbers.ts";
import { describeEndpointEvent } from "./endpoint-entry.ts";
import type { EntryContent, EventLogEntry } from "./log.ts";

/** An operator's action, as the HTTP API reports it in an audit event. */
export interface Audit {
  readonly who: string;
  readonly action: string;
  readonly target?: string;
  readonly outcome: "done" | "failed";
  readonly code?: string;
}

/** Returns the log entry for an event, or `undefined` for a type of event that is too frequent to list. */
export function entryOf(
  event: HoldfastEvent | { readonly type: "audit" } & Audit,
  at: number,
): EventLogEntry | undefined {
  const content = describeEvent(event);
  return content && { ...content, at, times: 1 };
}

function describeEvent(
  event: HoldfastEvent | { readonly type: "audit" } & Audit,
): EntryContent | undefined {
  switch (event.type) {
    case "retry":
    case "connection":
    case "probe":
    case "hedge":
      return undefined;
    case "failed":
      return { tone: "down", text: `Call failed: ${event.code}`, key: `failed ${event.code}` };
    case "failover":
      return describeFailover(event);
    case "buffer":
      return describeWait(event);
    case "panic":
      return event.active
        ? {
          tone: "warning",
          text:
            `Too few endpoints are healthy (${event.healthy} of ${event.total}): ejections are ignored`,
        }
        : {
          tone: "ok",
          text: `Enough endpoints are healthy again (${event.healthy} of ${event.total})`,
        };
    case "store":
      return event.phase === "lost"
        ? {
          tone: "warning",
          text: `Shared state is unavailable (${event.store}): ${event.because}`,
        }
        : { tone: "ok", text: `Shared state is available again (${event.store})` };
    case "alert":
      return describeAlert(event);
    case "history":
      return { tone: "down", text: event.because };
    case "audit":
      return describeAudit(event);
    case "circuit":
    case "health":
    case "role":
    case "returned":
    case "ejection":
    case "ramp":
    case "recovery":
    case "endpoint":
    case "pool":
    case "vitals":
      return describeEndpointEvent(event);
    default:
      return event satisfies never;
  }
}

function describeAlert(
  { rule, phase, says, value, endpoint }: Extract<HoldfastEvent, { type: "alert" }>,
): EntryContent {
  const state = { of: `alert ${rule} ${endpoint}`, is: phase };
  const name = `Alert ${rule}${endpoint === undefined ? "" : ` for ${endpoint}`}`;
  if (phase === "resolved") return { tone: "ok", text: `${name} has ended`, state };
  // Further sentences describe the servers, as their rows do.
  const [rulesText] = says.split(". ", 1);
  const figure = value === 1 ? "" : ` (${alertValue(value)})`;
  return { tone: "down", text: `${name}: ${rulesText}${figure}`, state };
}

/** The event does not tell whether a call that was sent on has succeeded, nor how long each one waited. */
function describeWait(event: Extract<HoldfastEvent, { type: "buffer" }>): EntryContent {
  if (event.phase === "begun") return { tone: "warning", text: "Calls are waiting for a primary" };
  const { found, admitted, expired, refused, elapsedMs } = event;
  if (!found) return { tone: "down", text: `No primary within ${duration(elapsedMs)}: calls fail` };
  const parts = [`A primary answers after ${duration(elapsedMs)}`];
  if (expired > 0) parts.push(`${count(expired, "call")} failed while waiting`);
  if (refused > 0) parts.push(`${count(refused, "call")} failed because the queue was full`);
  if (admitted > 0) parts.push(`${count(admitted, "waiting call")} can try again`);
  return { tone: expired + refused > 0 ? "warning" : "ok", text: parts.join("; ") };
}

function describeFailover(event: Extract<HoldfastEvent, { type: "failover" }>): EntryContent {
  const { from, to, phase, step, because } = event;
  switch (phase) {
    case "started":
      return { tone: "warning", text: `Failover from ${from}${to ? ` to ${to}` : ""} started` };
    case "step":
      // A step that comes with a reason needs an operator's attention, so it is always shown.
      return because === undefined
        ? { tone: "neutral", text: `Failover: ${step}`, isDetail: true }
        : { tone: "warning", text: `After the failover, ${because}` };
    case "done":
      if (to === undefined) return { tone: "ok", text: `Another endpoint took over from ${from}` };
      return {
        tone: because === undefined ? "ok" : "warning",
        endpoint: to,
        text: `took over from ${from}${because === undefined ? "" : `, but ${because}`}`,
        topic: "role",
      };
    case "failed":
      return {
        tone: "warning",
        text: to === undefined
          ? `No failover from ${from} is possible now: ${because}`
          : `Failover from ${from} to ${to} failed: ${because}`,
      };
    default:
      return phase satisfies never;
  }
}

function describeAudit({ who, action, target, outcome, code }: Audit): EntryContent {
  const command = [action, target].filter(Boolean).join(" ");
  return outcome === "done"
    ? { tone: "manual", text: `${who}: ${command}` }
    : { tone: "down", text: `${who}: ${command} failed (${code ?? "unknown"})` };
}
