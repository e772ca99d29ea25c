/**
 * The event log, newest entry first.
 *
 * @module
 */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { EventLogEntry } from "../text/entry.ts";
import { clock, count } from "../text/numbers.ts";
import { StatusIcon } from "./icons.tsx";

const INITIAL_ROWS = 14;

export function EventLog({ entries }: { readonly entries: readonly EventLogEntry[] }): JSX.Element {
  const [showsDetails, setShowsDetails] = useState(false);
  const [isExpanded, setIsExpanded] = useState(false);
  const matching = entries.filter(({ isDetail }) => showsDetails || !isDetail);
  const shown = isExpanded ? matching : matching.slice(0, INITIAL_ROWS);
  return (
    <section class="event-log" aria-labelledby="event-log">
      <header class="bar">
        <h2 id="event-log">Events</h2>
        <label>
          <input
            type="checkbox"
            checked={showsDetails}
            onChange={(event) => setShowsDetails(event.currentTarget.checked)}
          />{" "}
          Show details
        </label>
      </header>
      {shown.length === 0 && <p class="none">No events yet.</p>}
      <ol>
        {shown.map((entry) => (
          <LogRow
            key={`${entry.first}${entry.endpoint}${entry.text}`}
            entry={entry}
          />
        ))}
      </ol>
      {shown.length < matching.length && (
        <button type="button" onClick={() => setIsExpanded(true)}>
          Show {matching.length - shown.length} older
        </button>
      )}
    </section>
  );
}

function LogRow({ entry }: { readonly entry: EventLogEntry }): JSX.Element {
  const { at, tone, endpoint, text, times } = entry;
  return (
    <li>
      <time dateTime={new Date(at).toISOString()}>{clock(at)}</time>
      <StatusIcon tone={tone} />
      <p>
        {endpoint !== undefined && <strong>{endpoint}</strong>} {text}
        {times > 1 && <span class="times">{` (${count(times, "time")})`}</span>}
      </p>
    </li>
  );
}
