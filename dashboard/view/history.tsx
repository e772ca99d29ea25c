/**
 * The changes that the store has recorded: a strip for each server, and a list.
 *
 * @module
 */

import type { JSX } from "preact";
import {
  changesOf,
  completeForMs,
  type DescribedChange,
  serversOf,
} from "../../adapters/shared/api-format/servers.ts";
import type { EndpointStats, StateChange, Stats } from "../../mod.ts";
import { statusOf } from "../text/status.ts";
import type { Tone } from "../text/tone.ts";
import { EntryList } from "./event-log.tsx";
import { StatusIcon } from "./icons.tsx";
import { TimeAxis } from "./trend.tsx";

const TONES: Readonly<Record<StateChange["change"], Tone>> = {
  down: "down",
  back: "ok",
  primary: "neutral",
  isolated: "manual",
  released: "ok",
  outdated: "warning",
  foreign: "warning",
  rejoined: "ok",
};

/** Later ones are drawn over earlier ones. */
const BAR_TONES: readonly Tone[] = ["warning", "down", "manual", "neutral"];

const MINUTE_MS = 60_000;
const DAY_MINUTES = 1_440;
const SPANS_MINUTES = [2, 4, 10, 30, 60, 120, 360, 720];
/** Keeps the oldest change off the left edge. */
const MARGIN_RATIO = 1.05;
const INITIAL_ROWS = 6;

/** The shortest round time range that holds every change. */
function spanFor(changes: readonly StateChange[]): number {
  const minutes = MARGIN_RATIO * (changes.at(-1)?.agoMs ?? 0) / MINUTE_MS;
  const wholeDays = Math.ceil(minutes / DAY_MINUTES) * DAY_MINUTES;
  return MINUTE_MS * (SPANS_MINUTES.find((span) => span > minutes) ?? wholeDays);
}

export function History({ stats, at }: { stats: Stats; at: number }): JSX.Element {
  const changes = changesOf(stats);
  const spanMs = spanFor(changes);
  const entries = changes.map(({ endpoint, change, agoMs, text, because }) => ({
    at: at - agoMs,
    tone: TONES[change],
    endpoint,
    text: `${text}: ${because}`,
    times: 1,
  }));
  return (
    <section class="history">
      <h2>History</h2>
      {serversOf(stats).map((server) => (
        <Strip
          key={server.id}
          server={server}
          changes={changes.filter(({ endpoint }) => endpoint === server.id)}
          spanMs={spanMs}
          keptMs={completeForMs(changes)}
          unreadMs={stats.sharing?.state === "fresh" ? 0 : stats.sharing?.ageMs ?? spanMs}
        />
      ))}
      <TimeAxis spanMs={spanMs} />
      <EntryList entries={entries} initialRows={INITIAL_ROWS} emptyText="No changes recorded." />
    </section>
  );
}

interface StripProps {
  readonly server: EndpointStats;
  readonly changes: readonly DescribedChange[];
  readonly spanMs: number;
  /** The time for which the store has kept every change. */
  readonly keptMs: number;
  /** For how long the store could not be read. */
  readonly unreadMs: number;
}

/** Green, with a bar for each outage, isolation and time as outdated or foreign, and a mark for a promotion. Grey where nothing is known. */
function Strip({ server, changes, spanMs, keptMs, unreadMs }: StripProps): JSX.Element {
  const { tone, label } = statusOf(server);
  const percent = (ms: number): string => `${100 * ms / spanMs}%`;
  const bar = (kind: string, agoMs: number, lastedMs: number) => (
    <i class={kind} style={{ right: percent(agoMs - lastedMs), width: percent(lastedMs) }} />
  );
  return (
    <>
      <p class="bar">
        <strong>{server.id}</strong>
        <span>
          <StatusIcon tone={tone} /> {label}
        </span>
      </p>
      <div class="strip">
        {keptMs < spanMs && bar("unknown", spanMs, spanMs - keptMs)}
        {BAR_TONES.flatMap((barTone) =>
          changes.filter(({ change }) => TONES[change] === barTone)
            .map(({ agoMs, lastedMs }) => bar(barTone, agoMs, lastedMs))
        )}
        {unreadMs > 0 && bar("unknown", unreadMs, unreadMs)}
      </div>
    </>
  );
}
