/**
 * The servers in the statistics and their recorded changes, as the dashboard and `holdfast status` show them.
 *
 * @module
 */

import type { EndpointStats, StateChange, Stats } from "../../../mod.ts";
import { declaredId, hostNameOf } from "../../../src/model/endpoint.ts";
import { isBarred } from "../../../src/model/role-event.ts";
import { MAX_CHANGES } from "../../../src/model/shared-state.ts";
import { elapsed } from "../../../src/time/elapsed.ts";

export { elapsed, isBarred };

/** Each endpoint, or each of its hosts. */
export function serversOf({ endpoints }: Stats): readonly EndpointStats[] {
  return endpoints.flatMap((endpoint) =>
    endpoint.hosts?.map((host) => ({ ...host, id: serverName(endpoint.id, host.id) })) ?? endpoint
  );
}

function serverName(endpoint: string, host: string | undefined): string {
  return host === undefined ? endpoint : `${endpoint} [${host}]`;
}

/** Each server of a dispute is shown as a primary: that one of them gets the reads says nothing for it. */
export function roleOf({ role, disputed }: EndpointStats): EndpointStats["role"] {
  return disputed ? "primary" : role;
}

/** The servers that each claim to be the primary, with their timelines. */
export function disputedServers(stats: Stats): readonly string[] {
  return (stats.disputed ?? []).map((id) => {
    const name = serverName(declaredId(id), hostNameOf(id));
    const timeline = serversOf(stats).find((server) => server.id === name)?.timeline;
    return timeline === undefined ? id : `${id} (timeline ${timeline})`;
  });
}

export interface DescribedChange extends StateChange {
  readonly endpoint: string;
  /** How long the state lasted that the change began; 0 for other changes. */
  readonly lastedMs: number;
  /** Follows the server's name, such as "was down for 45 s". */
  readonly text: string;
}

type Change = StateChange["change"];

const PHRASES: Partial<Record<Change, string>> = {
  back: "came back",
  primary: "became the primary",
  released: "was released",
  rejoined: "rejoined",
};

/** A server has two states at a time. Within each, its next change ends the one before. */
const STATES: readonly (readonly Change[])[] = [
  ["down", "back", "isolated", "released"],
  ["outdated", "foreign", "rejoined"],
];

/**
 * The changes, the latest first. A recorded one is described by the record alone, so that it reads the same later.
 *
 * The store records an outage only after some seconds, and not at all if other processes reach the server. Meanwhile
 * "came back" must not be the last line about a server that is shown as down.
 */
export function changesOf(stats: Stats): readonly DescribedChange[] {
  const recorded = (stats.sharing?.changes ?? [])
    .map((one) => ({
      ...one,
      endpoint: serverName(declaredId(one.endpoint), hostNameOf(one.endpoint)),
    }))
    .map(describeChange);
  const downAgain = serversOf(stats).filter(({ id, health }) =>
    health === "down" &&
    recorded.find((one) => isOfState(one, { endpoint: id, change: "down" }))?.change === "back"
  );
  return [...downAgain.map(({ id }) => ({ ...UNRECORDED_OUTAGE, endpoint: id })), ...recorded];
}

/**
 * For how long the history lacks no change; `Infinity`: the store has dropped none. A full record drops the oldest change
 * of any server, unless its state has not ended.
 */
export function completeForMs(changes: readonly DescribedChange[]): number {
  if (changes.length < MAX_CHANGES) return Infinity;
  return changes.findLast(({ agoMs, lastedMs }) => lastedMs !== agoMs)?.agoMs ?? Infinity;
}

const UNRECORDED_OUTAGE = {
  change: "down",
  agoMs: 0,
  lastedMs: 0,
  text: "is down for this process",
  because: "the store has not recorded that",
} as const;

type ServerChange = StateChange & { readonly endpoint: string };

function describeChange(
  one: ServerChange,
  index: number,
  all: readonly ServerChange[],
): DescribedChange {
  const phrase = PHRASES[one.change];
  if (phrase !== undefined) return { ...one, lastedMs: 0, text: phrase };
  const end = all.slice(0, index).findLast((later) => isOfState(later, one));
  const lastedMs = one.agoMs - (end?.agoMs ?? 0);
  const time = lastedMs < 500 ? "a moment" : elapsed(lastedMs);
  const text = `${end ? "was" : "has been"} ${one.change} for ${time}`;
  return { ...one, lastedMs, text };
}

/** Whether two changes are of the same server and state. */
function isOfState(one: ServerChange, other: Pick<ServerChange, "endpoint" | "change">): boolean {
  return one.endpoint === other.endpoint &&
    STATES.some((words) => words.includes(one.change) && words.includes(other.change));
}

/** Whose state the statistics show, and its age. */
export function sourceOf({ sharing }: Stats): string {
  if (!sharing) return "State of this process only: no store is configured.";
  const { state, store, ageMs, removedHere } = sharing;
  const age = ageMs === undefined ? "" : `, last read ${elapsed(ageMs)} ago`;
  if (state !== "fresh") {
    return `State of this process only: the store could not be read (${store}${age}).`;
  }
  return removedHere
    ? `State of this process only: other processes still use ${
      removedHere.join(", ")
    }, which this one has removed (${store}${age}).`
    : `State of all processes, from the store (${store}${age}).`;
}

/** Whether the store has more than the statistics show. */
export function isOwnStateOnly({ sharing }: Stats): boolean {
  return sharing !== undefined && (sharing.state !== "fresh" || sharing.removedHere !== undefined);
}
