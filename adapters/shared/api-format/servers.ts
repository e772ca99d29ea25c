/**
 * The servers in the statistics and their recorded changes, as the dashboard and `holdfast status` show them.
 *
 * @module
 */

import type { EndpointStats, StateChange, Stats } from "../../../mod.ts";

/** Each endpoint, or each of its hosts, under the name that the store records. */
export function serversOf({ endpoints }: Stats): readonly EndpointStats[] {
  return endpoints.flatMap((endpoint) =>
    endpoint.hosts?.map((host) => ({ ...host, id: `${endpoint.id} [${host.id}]` })) ?? endpoint
  );
}

export interface DescribedChange extends StateChange {
  readonly endpoint: string;
  /** How long the server was down or isolated; 0 for other changes. */
  readonly lastedMs: number;
  /** Follows the server's name, such as "was down for 45 s". */
  readonly text: string;
}

const PHRASES = {
  back: "came back",
  primary: "became the primary",
  released: "was released",
} as const;

/** The recorded changes, the latest first. A server's next state ends an outage or an isolation. */
export function changesOf({ sharing }: Stats): readonly DescribedChange[] {
  return (sharing?.changes ?? []).map((one, index, all) => {
    const { endpoint, change, agoMs } = one;
    if (change !== "down" && change !== "isolated") {
      return { ...one, lastedMs: 0, text: PHRASES[change] };
    }
    const end = all.slice(0, index)
      .findLast((later) => later.endpoint === endpoint && later.change !== "primary");
    const lastedMs = agoMs - (end?.agoMs ?? 0);
    return {
      ...one,
      lastedMs,
      text: `${end ? "was" : "has been"} ${change} for ${elapsed(lastedMs)}`,
    };
  });
}

const UNITS = [["days", 86_400_000], ["h", 3_600_000], ["min", 60_000]] as const;

/** In the largest unit of which there are at least two: `90 s`, `3 min`, `36 h`, `12 days`. */
export function elapsed(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, size]) => ms >= 2 * size) ?? ["s", 1_000];
  return `${Math.round(ms / unitMs)} ${unit}`;
}

/** Whose state the statistics show, and its age. */
export function sourceOf({ sharing }: Stats): string {
  if (!sharing) return "State of this process only: no store is configured.";
  const { state, store, ageMs } = sharing;
  const age = ageMs === undefined ? "" : `, last read ${elapsed(ageMs)} ago`;
  return state === "fresh"
    ? `State of all processes, from the store (${store}${age}).`
    : `State of this process only: the store could not be read (${store}${age}).`;
}
