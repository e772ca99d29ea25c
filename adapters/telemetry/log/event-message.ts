/**
 * Formats events as human-readable log messages.
 *
 * @module
 */

import type { HoldfastEvent } from "../../../mod.ts";
import { escapeControls } from "../../../src/model/escape-controls.ts";

/**
 * Describes an event in one sentence with no final full stop. The sentence contains no URL, parameter or SQL text, and
 * its control characters are escaped.
 */
export function sentenceOf(event: HoldfastEvent): string {
  return escapeControls(describe(event));
}

function describe(event: HoldfastEvent): string {
  switch (event.type) {
    case "circuit":
      return `The circuit of ${event.endpoint} is ${CIRCUIT_PHRASES[event.to]}: ${event.because}`;
    case "health":
      return `${event.endpoint} is ${HEALTH_PHRASES[event.to]}: ${event.because}`;
    case "probe":
      return event.ok
        ? `${event.endpoint} passed a health check`
        : `${event.endpoint} failed a health check, at the step ${event.failed ?? "connectivity"}`;
    case "vitals":
      return event.signs.length === 0
        ? `${event.endpoint} has no health warnings any more`
        : `${event.endpoint} answers, but has health warnings: ${event.because.join("; ")}`;
    case "role":
      return `${event.endpoint} is now ${event.to}, and was ${event.from}`;
    case "returned":
      return `${event.endpoint} ${RETURNED_PHRASES[event.state]}: ${event.because}`;
    case "history":
      return event.because;
    case "ejection":
      return event.change === "ejected"
        ? `${event.endpoint} is ejected for a while: ${event.because}`
        : `${event.endpoint} is no longer ejected: ${event.because}`;
    case "panic":
      return event.active
        ? `Only ${event.healthy} of ${event.total} endpoints are healthy: ejections are ignored`
        : `${event.healthy} of ${event.total} endpoints are healthy again`;
    case "ramp":
      return event.phase === "started"
        ? `${event.endpoint} is in slow start for ${seconds(event.overMs)}`
        : `${event.endpoint} gets its full load again`;
    case "recovery":
      return event.phase === "started"
        ? `${event.endpoint} is being recovered (${event.rung}, attempt ${event.attempt}): ${event.because}`
        : `${event.endpoint} has recovered (${event.rung}, attempt ${event.attempt})`;
    case "failover":
      return failoverMessage(event);
    case "buffer":
      return bufferMessage(event);
    case "endpoint":
      return `${event.endpoint} ${
        event.change === "draining" ? "is being removed" : `was ${event.change}`
      }`;
    case "connection":
      return `A connection to ${event.endpoint} was ${event.change}: ${event.because}`;
    case "pool":
      return `${event.endpoint} may have ${event.to} calls at once instead of ${event.from}: ${event.because}`;
    case "retry":
      return `Attempt ${event.attempt} on ${
        event.endpoint || "no endpoint"
      } failed (${event.kind}), another follows`;
    case "hedge":
      return event.phase === "sent"
        ? `A read on ${event.endpoint} takes long and was sent to ${event.to} as well`
        : `Of ${event.endpoint} and ${event.to}, ${
          event.winner ?? "neither"
        } answered a read first`;
    case "failed":
      return `A call failed (${event.code}) after ${count(event.attempts, "attempt")}`;
    case "store":
      return event.phase === "lost"
        ? `The store ${event.store} does not answer, so each process relies on its own health checks: ${event.because}`
        : `The store ${event.store} answers again`;
    case "alert":
      return event.phase === "firing" ? `Alert: ${event.says}` : `Alert resolved: ${event.says}`;
    default:
      return event satisfies never;
  }
}

type EventOfType<T extends HoldfastEvent["type"]> = Extract<HoldfastEvent, { readonly type: T }>;

const CIRCUIT_PHRASES: Readonly<Record<EventOfType<"circuit">["to"], string>> = {
  closed: "closed",
  open: "open, it gets no calls",
  halfOpen: "half-open, it gets trial calls",
  isolated: "isolated",
};

const HEALTH_PHRASES: Readonly<Record<EventOfType<"health">["to"], string>> = {
  alive: "alive",
  suspect: "suspected to be down",
  down: "down",
};

const RETURNED_PHRASES: Readonly<Record<EventOfType<"returned">["state"], string>> = {
  stillPrimary: "is back and reports itself as the primary",
  following: "does not follow the primary yet",
  diverged: "does not follow the primary",
  foreign: "is another database",
  takenBack: "gets traffic again",
};

function failoverMessage(
  { from, to, phase, step, promoted, because }: EventOfType<"failover">,
): string {
  const subject = `The failover from ${from}${to === undefined ? "" : ` to ${to}`}`;
  const reason = because === undefined ? "" : `: ${because}`;
  switch (phase) {
    case "started":
      return `${subject} has begun${reason}`;
    case "step":
      return `${subject}: ${step ?? "a step"}${reason}`;
    case "done":
      return `${subject} is done${promoted ? "" : ", roles only"}${reason}`;
    case "failed":
      return `${subject} failed${reason}`;
    default:
      return phase satisfies never;
  }
}

function bufferMessage(event: EventOfType<"buffer">): string {
  if (event.phase === "begun") {
    return `There is no primary: calls that need one wait, ${seconds(event.windowMs)} at most`;
  }
  const { found, admitted, refused, expired, elapsedMs } = event;
  const outcome = found ? "There is a primary again" : "No primary was found";
  return `${outcome} after ${seconds(elapsedMs)}: ${
    count(admitted, "call")
  } sent on, ${refused} refused, ` +
    `${expired} timed out`;
}

function seconds(ms: number): string {
  return `${Number((ms / 1_000).toPrecision(2))} s`;
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}
