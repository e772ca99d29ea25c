/**
 * The servers in the statistics and their recorded changes, as the dashboard and `holdfast status` show them.
 *
 * @module
 */

import type { EndpointStats, StateChange, Stats } from "../../../mod.ts";
import { declaredId, hostNameOf } from "../../../src/model/endpoint.ts";
import { isBarred } from "../../../src/model/role-event.ts";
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
  /** How long the server was down or isolated; 0 for other changes. */
  readonly lastedMs: number;
  /** Follows the server's name, such as "was down for 45 s". */
  readonly text: string;
  /** The server came back, but is outdated or foreign. */
  readonly getsNoCalls?: boolean;
}

const PHRASES = {
  back: "came back",
  primary: "became the primary",
  released: "was released",
} as const;

/**
 * The changes, the latest first. The store records an outage only after some seconds, and not at all if other processes
 * reach the server. Meanwhile "came back" must not be the last line about a server that is shown as down.
 */
export function changesOf(stats: Stats): readonly DescribedChange[] {
  const recorded = recordedChanges(stats)
    .map((one) => ({
      ...one,
      endpoint: serverName(declaredId(one.endpoint), hostNameOf(one.endpoint)),
    }));
  const returned = serversOf(stats).flatMap((server) => {
    const last = recorded.find(({ endpoint, change }) =>
      endpoint === server.id && change !== "primary"
    );
    return last?.change === "back" ? { server, last } : [];
  });
  const downAgain = returned.filter(({ server }) => server.health === "down");
  return [
    ...downAgain.map(({ server }) => ({ ...UNRECORDED_OUTAGE, endpoint: server.id })),
    ...recorded.map((one) => {
      const role = returned.find(({ last }) => last === one)?.server.role;
      return role && isBarred(role)
        ? { ...one, text: `came back, but is ${role}`, getsNoCalls: true }
        : one;
    }),
  ];
}

const UNRECORDED_OUTAGE = {
  change: "down",
  agoMs: 0,
  lastedMs: 0,
  text: "is down for this process",
  because: "the store has not recorded that",
} as const;

/** A server's next state ends an outage or an isolation. */
function recordedChanges({ sharing }: Stats): readonly DescribedChange[] {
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

/** Whose state the statistics show, and its age. */
export function sourceOf({ sharing }: Stats): string {
  if (!sharing) return "State of this process only: no store is configured.";
  const { state, store, ageMs } = sharing;
  const age = ageMs === undefined ? "" : `, last read ${elapsed(ageMs)} ago`;
  return state === "fresh"
    ? `State of all processes, from the store (${store}${age}).`
    : `State of this process only: the store could not be read (${store}${age}).`;
}
