/** Servers of a failover, described by what differs. */

import type { FailoverState, ObservedServer } from "../../../../src/failover/rules/state.ts";
import type { ServerView } from "../../../../src/model/server-view.ts";

export function view(of: Partial<ServerView>): ServerView {
  return {
    role: "replica",
    system: "7000",
    timeline: 1,
    position: 100n,
    replayed: of.position ?? 100n,
    receiving: false,
    upstream: "",
    name: "",
    standbys: [],
    synchronous: 0,
    synchronousNames: [],
    refusesWrites: false,
    writers: 0,
    ...of,
  };
}

/** A server `r1` is reached at `r1:5432` and follows under the name `r1`. `undefined`: it does not answer. */
export function observed(
  id: string,
  of: Partial<ServerView> | undefined,
  more: Partial<ObservedServer> = {},
): ObservedServer {
  return {
    id,
    view: of === undefined ? undefined : view({ name: id, ...of }),
    locked: "us",
    isPromotable: true,
    followAt: `${id}:5432`,
    ...more,
  };
}

export function state(
  servers: readonly ObservedServer[],
  more: Partial<FailoverState> = {},
): FailoverState {
  return {
    from: "p",
    to: undefined,
    system: "7000",
    epoch: 1,
    synchronous: 1,
    synchronousNames: undefined,
    servers,
    isWaitOver: false,
    ...more,
  };
}
