/**
 * The event log, newest entry first.
 *
 * @module
 */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { EventLogEntry } from "../text/log.ts";
import { clock, count } from "../text/numbers.ts";
import { StatusIcon } from "./icons.tsx";

const INITIAL_ROWS = 14;

export function EventLog({ entries }: { readonly entries: readonly EventLogEntry[] }): JSX.Element {
  const [showsDetails, setShowsDetails] = useState(false);
  return (
    <section class="event-log">
      <header class="bar">
        <h2>Events</h2>
        <label>
          <input
            type="checkbox"
            checked={showsDetails}
            onChange={(event) => setShowsDetails(event.currentTarget.checked)}
          />{" "}
          Show details
        </label>
      </header>
      <p class="none">As seen by the process or isolate that answers this page.</p>
      <EntryList
        entries={entries.filter(({ isDetail }) => showsDetails || !isDetail)}
        initialRows={INITIAL_ROWS}
        emptyText="None."
      />
    </section>
  );
}

interface EntryListProps {
  readonly entries: readonly EventLogEntry[];
  readonly initialRows: number;
  readonly emptyText: string;
}

export function EntryList({ entries, initialRows, emptyText }: EntryListProps): JSX.Element {
  const [rows, setRows] = useState(initialRows);
  return (
    <>
      <ol class="entries">{entries.slice(0, rows).map(rowOf)}</ol>
      {entries.length === 0 && <p class="none">{emptyText}</p>}
      {entries.length > rows && (
        <button type="button" onClick={() => setRows(Infinity)}>
          Show {entries.length - rows} older
        </button>
      )}
    </>
  );
}

function rowOf({ at, tone, endpoint, text, times }: EventLogEntry): JSX.Element {
  return (
    <li>
      <time>{clock(at)}</time>
      <StatusIcon tone={tone} />
      <p>
        {endpoint !== undefined && <strong>{endpoint}</strong>} {text}
        {times > 1 && <span class="none">{` (${count(times, "time")})`}</span>}
      </p>
    </li>
  );
}
