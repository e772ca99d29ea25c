/**
 * Events as entries of the timeline, in plain words.
 *
 * @module
 */

import type { HoldfastEvent } from "../../mod.ts";
import type { Audit } from "../feed/news.ts";
import { count, duration, reading } from "./numbers.ts";
import { tellEndpoint } from "./endpoint-entry.ts";
import type { Tone } from "./tone.ts";

/** What an entry says. */
export interface Telling {
  readonly tone: Tone;
  /** The endpoint it is about. */
  readonly who?: string;
  readonly says: string;
  /** A step on the way to something else; shown when every step is asked for. */
  readonly isStep?: boolean;
  /** What it is about: of several entries in a row only the last is shown, unless every step is asked for. */
  readonly topic?: "out" | "back" | "role";
  /** What repeats itself has the same. */
  readonly key?: string;
}

/** A line of the timeline. */
export interface Entry extends Telling {
  readonly at: number;
  /** When it was heard first, if more than once. */
  readonly first: number;
  readonly times: number;
}

/** An event in words; `undefined`: there are too many of its kind to tell each. */
export function tell(
  event: HoldfastEvent | { readonly type: "audit" } & Audit,
  at: number,
): Entry | undefined {
  const telling = tellOne(event);
  return telling && { ...telling, at, first: at, times: 1 };
}

function tellOne(event: HoldfastEvent | { readonly type: "audit" } & Audit): Telling | undefined {
  switch (event.type) {
    case "retry":
    case "connection":
    case "probe":
    case "hedge":
      return undefined;
    case "failed":
      return { tone: "down", says: `Call failed: ${event.code}`, key: `failed ${event.code}` };
    case "failover":
      return tellFailover(event);
    case "buffer":
      if (event.phase === "begun") return { tone: "watch", says: "Calls wait for a primary" };
      return event.found
        ? {
          tone: "well",
          says: `${count(event.admitted, "call")} waited up to ${
            duration(event.elapsedMs)
          } for a primary, and went on`,
        }
        : { tone: "down", says: `No primary within ${duration(event.elapsedMs)}: calls fail` };
    case "panic":
      return event.active
        ? {
          tone: "watch",
          says: `Only ${event.healthy} of ${event.total} are healthy: ejections are ignored`,
        }
        : { tone: "well", says: `${event.healthy} of ${event.total} are healthy again` };
    case "store":
      return event.phase === "lost"
        ? { tone: "watch", says: `Shared state is lost (${event.store}): ${event.because}` }
        : { tone: "well", says: `Shared state is back (${event.store})` };
    case "alert":
      return event.phase === "firing"
        ? { tone: "down", says: `Alert ${event.rule}: ${event.says} (${reading(event.value)})` }
        : { tone: "well", says: `Alert ${event.rule} is over (${reading(event.value)})` };
    case "history":
      return { tone: "down", says: event.because };
    case "audit":
      return tellAudit(event);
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
      return tellEndpoint(event);
    default:
      return event satisfies never;
  }
}

function tellFailover(event: Extract<HoldfastEvent, { type: "failover" }>): Telling {
  const { from, to, phase, step, because } = event;
  switch (phase) {
    case "started":
      return { tone: "watch", says: `Failover from ${from}${to ? ` to ${to}` : ""} begins` };
    case "step":
      // What a person has to do about it is no mere step.
      return because === undefined
        ? { tone: "quiet", says: `Failover: ${step}`, isStep: true }
        : { tone: "watch", who: from, says: because };
    case "done":
      return to === undefined
        ? { tone: "well", says: `Another endpoint took over from ${from}` }
        : { tone: "well", who: to, says: `took over from ${from}`, topic: "role" };
    case "failed":
      return {
        tone: "watch",
        who: from,
        says: `cannot be replaced now: ${because ?? "it failed"}`,
      };
    default:
      return phase satisfies never;
  }
}

function tellAudit({ who, action, target, outcome, code }: Audit): Telling {
  const what = [action, target].filter(Boolean).join(" ");
  return outcome === "done"
    ? { tone: "held", says: `${who}: ${what}` }
    : { tone: "down", says: `${who}: ${what} failed (${code ?? "unknown"})` };
}
