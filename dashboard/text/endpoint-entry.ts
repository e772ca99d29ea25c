/**
 * The event log's texts for events about one endpoint.
 *
 * @module
 */

import type { HoldfastEvent, ReturnState } from "../../mod.ts";
import { BECAUSE_DOWN } from "../../src/model/endpoint.ts";
import type { EntryContent } from "./log.ts";
import { duration } from "./numbers.ts";

/** The events about one endpoint that the event log shows. */
export type EndpointEvent = Extract<HoldfastEvent, {
  type:
    | "circuit"
    | "health"
    | "role"
    | "returned"
    | "ejection"
    | "ramp"
    | "recovery"
    | "endpoint"
    | "pool"
    | "vitals";
}>;

export function describeEndpointEvent(event: EndpointEvent): EntryContent {
  const is = stateIn(event);
  return {
    endpoint: event.endpoint,
    ...describeEvent(event),
    ...(is !== undefined && { state: { of: event.type, is } }),
  };
}

/** The state that the endpoint is in after the event, for the types of events that have one. */
function stateIn(event: EndpointEvent): string | undefined {
  if (event.type === "returned") return event.state;
  if (event.type === "vitals") return event.signs.join();
  const hasState = event.type === "circuit" || event.type === "health" || event.type === "role";
  return hasState ? event.to : undefined;
}

/** The endpoint's row has the advice. */
const RETURNS: Readonly<Record<ReturnState, EntryContent>> = {
  stillPrimary: { tone: "warning", text: "still runs as a primary, and gets no calls" },
  following: { tone: "neutral", text: "does not follow the primary yet", isDetail: true },
  diverged: { tone: "warning", text: "does not follow the primary, and needs a repair" },
  foreign: { tone: "neutral", text: "answers, but is of another database", isDetail: true },
  takenBack: { tone: "ok", text: "gets calls again", isDetail: true },
};

function describeEvent(event: EndpointEvent): EntryContent {
  switch (event.type) {
    case "circuit":
      return describeCircuit(event);
    case "health":
      if (event.to === "down") {
        return { tone: "down", text: `is down: ${event.because}`, topic: "outage" };
      }
      if (event.to === "suspect") {
        return { tone: "warning", text: `is suspect: ${event.because}`, isDetail: true };
      }
      return event.from === "down"
        ? { tone: "ok", text: "is up again", topic: "recovery" }
        : { tone: "ok", text: "is no longer suspect", isDetail: true };
    case "role":
      return describeRole(event);
    case "returned":
      return RETURNS[event.state];
    case "ejection":
      return event.change === "ejected"
        ? { tone: "warning", text: `is temporarily ejected: ${event.because}` }
        : { tone: "ok", text: "is no longer ejected" };
    case "ramp":
      // A release begins one before a check has shown that the server answers.
      return event.phase === "started"
        ? {
          tone: "neutral",
          text: `begins a slow start of ${duration(event.overMs)}`,
          isDetail: true,
        }
        : { tone: "neutral", text: "has finished its slow start", isDetail: true };
    case "recovery":
      return { tone: "neutral", text: `is being recovered: ${event.because}`, isDetail: true };
    case "endpoint":
      return { tone: "manual", text: CHANGES[event.change] };
    case "pool":
      return {
        tone: "neutral",
        text: `has a concurrency limit of ${event.to} (was ${event.from}): ${event.because}`,
        isDetail: true,
      };
    case "vitals":
      return event.signs.length === 0 ? { tone: "ok", text: "has no more health warnings" } : {
        tone: "warning",
        text: `has a health warning: ${
          withoutPenalties(event.because) || "its lag is over maxLagMs"
        }`,
      };
    default:
      return event satisfies never;
  }
}

/** Joins the reasons without their score penalties (`: −20`), which the endpoint's row shows. */
function withoutPenalties(because: readonly string[]): string {
  return because.map((reason) => reason.replace(/: −\d+$/, "")).join("; ");
}

const CHANGES = {
  added: "was added",
  draining: "is draining: running calls can finish",
  removed: "was removed from this process",
} as const;

function describeCircuit(
  { from, to, because }: Extract<EndpointEvent, { type: "circuit" }>,
): EntryContent {
  if (to === "isolated") return { tone: "manual", text: `was isolated (${because})` };
  if (from === "isolated") return { tone: "manual", text: `was released (${because})` };
  if (to === "halfOpen") {
    return {
      tone: "neutral",
      text: "has a half-open circuit",
      isDetail: true,
    };
  }
  if (to === "closed") {
    return { tone: "ok", text: `is back in rotation: ${because}`, topic: "recovery" };
  }
  return from === "halfOpen"
    ? { tone: "neutral", text: `has an open circuit again: ${because}`, isDetail: true }
    : {
      tone: "down",
      text: `has an open circuit: ${because}`,
      topic: "outage",
      // The health event has already reported the outage, with its cause.
      isDetail: because === BECAUSE_DOWN,
    };
}

function describeRole({ from, to }: Extract<EndpointEvent, { type: "role" }>): EntryContent {
  switch (to) {
    case "primary":
      return {
        tone: "ok",
        text: "is the primary now",
        topic: "role",
        isDetail: from === "unknown",
      };
    case "replica":
      return {
        tone: "ok",
        text: from === "outdated" ? "has rejoined as a replica" : "is a replica now",
        topic: "role",
        isDetail: from === "unknown",
      };
    case "outdated":
      return {
        tone: "warning",
        text: "is outdated, and gets no calls",
        topic: "role",
      };
    case "foreign":
      return { tone: "down", text: "leads to another cluster or database, and gets no calls" };
    case "unknown":
      return { tone: "neutral", text: "has no certain role", isDetail: true };
    default:
      return to satisfies never;
  }
}
