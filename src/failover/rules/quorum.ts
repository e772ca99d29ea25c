/**
 * The quorum of a failover: which servers answered, which of them count, and how many it takes.
 *
 * Any two sets of `enough` servers have a server in common. Two coordinators therefore never both hold enough locks, and
 * a later coordinator sees at least one server that an earlier one had pointed at its candidate.
 *
 * @module
 */

import type { ServerView } from "../../model/server-view.ts";
import type { FailoverState, ObservedServer } from "./state.ts";
import { isForeign } from "../../topology/rules/system-identifier.ts";

/** A server that answered and belongs to the same database. */
export interface AnsweringServer extends ObservedServer {
  readonly view: ServerView;
}

/** The failover's state with the quorum computed from it. */
export interface Quorum {
  readonly state: FailoverState;
  readonly from: AnsweringServer | undefined;
  /** All servers that answered, in declared order. */
  readonly all: readonly AnsweringServer[];
  /** All servers that answered except the old primary. */
  readonly others: readonly AnsweringServer[];
  /** The replicas among `others`. */
  readonly replicas: readonly AnsweringServer[];
  /** The names of the servers that may confirm a commit; `undefined`: all servers except the old primary. */
  readonly voterNames: ReadonlySet<string> | undefined;
  /** The number of those servers: the N of N - k + 1. */
  readonly voters: number;
  /** The quorum: how many of them must answer, be locked and be fenced before a replica may be promoted. */
  readonly needed: number;
}

/** PostgreSQL's name for a standby without one. */
const UNNAMED = "walreceiver";

/** Computes the quorum. */
export function computeQuorum(state: FailoverState): Quorum {
  const all = state.servers.filter(isAnswering).filter(({ view }) => !isForeign(state, view));
  const others = all.filter(({ id }) => id !== state.from);
  const voterNames = votersByName(state, others);
  const voters = voterNames?.size ??
    state.servers.filter(({ id }) => id !== state.from).length;
  const k = state.synchronous;
  return {
    state,
    from: all.find(({ id }) => id === state.from),
    all,
    others,
    replicas: others.filter(isReplica),
    voterNames,
    voters,
    needed: k === 0 ? 1 : Math.max(voters - k + 1, Math.floor(voters / 2) + 1),
  };
}

/** The newest timeline that is known: the epoch, or that of a server that answers. */
export function newestTimeline({ state, all }: Quorum): number {
  return Math.max(state.epoch, ...all.map(({ view }) => view.timeline ?? 0));
}

/** Whether the server reports a timeline, and a newer one is known. */
export function hasOldTimeline(quorum: Quorum, { view }: AnsweringServer): boolean {
  return (view.timeline ?? Infinity) < newestTimeline(quorum);
}

/** The primaries among these servers that have the newest timeline of them. */
export function newestPrimaries(servers: readonly AnsweringServer[]): readonly AnsweringServer[] {
  const primaries = servers.filter((one) => !isReplica(one));
  const newest = Math.max(...primaries.map(({ view }) => view.timeline ?? 0));
  return primaries.filter(({ view }) => (view.timeline ?? 0) === newest);
}

/** The old primary, if it still answers as a primary and no server has a newer timeline. */
export function livingPrimary(quorum: Quorum): AnsweringServer | undefined {
  const { from } = quorum;
  return !from || isReplica(from) || hasOldTimeline(quorum, from) ? undefined : from;
}

/** How many of these servers may confirm a commit. */
export function countVoters({ voterNames }: Quorum, servers: readonly AnsweringServer[]): number {
  return servers.filter(({ view }) => voterNames?.has(view.name) ?? true).length;
}

/** Whether a replica is configured to follow that server. */
export function follows(replica: AnsweringServer, leader: ObservedServer): boolean {
  return replica.view.upstream === leader.followAt;
}

/**
 * The names of standbys that stream from that server and do not answer this process. A standby that was pointed elsewhere
 * stays in the server's list for up to a minute (wal_sender_timeout): the list is a reason to wait, and none to promote. A
 * name that an answering server has as well is ambiguous, and left out.
 */
export function silentStandbys(
  { servers }: FailoverState,
  { view }: AnsweringServer,
): readonly string[] {
  const answering = servers.map((one) => one.view?.name);
  return servers.flatMap(({ view, name }) => view ? [] : name ?? [])
    .filter((name) => view.standbys.includes(name) && !answering.includes(name));
}

/**
 * Whether a replica may have been prepared for promotion, where commits wait for standbys: its list of synchronous standbys
 * then names only other servers, while an ordinary standby has its primary's list, with its own name on it. A former
 * primary, a copy of one, and every server whose list is `*` look prepared as well.
 */
export function isPrepared({ view: { name, synchronousNames } }: AnsweringServer): boolean {
  return synchronousNames.length > 0 && !synchronousNames.includes(name);
}

export function isReplica({ view }: AnsweringServer): boolean {
  return view.role === "replica";
}

export function idsOf(servers: readonly ObservedServer[]): readonly string[] {
  return servers.map(({ id }) => id).sort();
}

/**
 * The names that count; `undefined`: all servers except the old primary. That is so where the names are unknown, and where
 * several servers have one name, as each of them could have the last commit. The lists on the counted servers count as
 * well: a list grows there first (`reconcile-cluster.ts`).
 */
function votersByName(
  { synchronous, synchronousNames, from, servers }: FailoverState,
  others: readonly AnsweringServer[],
): ReadonlySet<string> | undefined {
  if (synchronous === 0) return undefined;
  const names = new Set(synchronousNames);
  const namesOfOthers = new Set(others.map(({ view }) => view.name));
  // Only lists on servers that count already: a server that was still to be added may have a list that was never used.
  for (let before = -1; before < names.size;) {
    before = names.size;
    for (const { view } of others) {
      if (view.synchronous === 0 || !names.has(view.name)) continue;
      for (const name of view.synchronousNames) names.add(name);
    }
  }
  const former = servers.find(({ id }) => id === from)?.name;
  if (former !== undefined) names.delete(former);
  const ambiguous = names.size === 0 || names.has("*") || names.has(UNNAMED) ||
    namesOfOthers.size < others.length;
  return ambiguous ? undefined : names;
}

function isAnswering(server: ObservedServer): server is AnsweringServer {
  return server.view !== undefined;
}

/** Whether both servers report that the replica streams from the primary. */
export function streamsFrom(replica: AnsweringServer, primary: AnsweringServer): boolean {
  const { receiving, name } = replica.view;
  return follows(replica, primary) && receiving && primary.view.standbys.includes(name);
}

/** Whether the server's commits wait for `count` of exactly these standbys. */
export function waitsFor(
  { view }: AnsweringServer,
  count: number,
  names: readonly string[],
): boolean {
  return view.synchronous === count && names.length === view.synchronousNames.length &&
    names.every((name) => view.synchronousNames.includes(name));
}

/** The ids of the servers that do not answer as replicas, in the order of the endpoints. */
export function absentIds({ state, replicas }: Quorum): string[] {
  return state.servers.map(({ id }) => id).filter((id) => !replicas.some((one) => one.id === id));
}
