/**
 * A client's exchange of decisions with its store: it takes over a new record (`rules/take-over.ts`), and proposes what the
 * record lacks (`rules/record-decision.ts`).
 *
 * @module
 */

import { type Decision, isSameHistory } from "../model/decision.ts";
import type { Member, Topology } from "../model/topology.ts";
import { isManaged } from "../topology/presumed-primary.ts";
import { findMember, isAlike } from "../topology/rules/members.ts";
import { RECENT_MS } from "../topology/rules/primary-contest.ts";
import { aloneSince } from "../topology/rules/sole-primary.ts";
import { databasesToShare } from "../topology/uncompared-database.ts";
import { updateTopology } from "../topology/update-topology.ts";
import { applyDatabaseBars, barScope } from "./database-bars.ts";
import type { CachedSnapshot } from "./rules/merge.ts";
import { readBy } from "./rules/read-json.ts";
import { HISTORY } from "./rules/read-wire.ts";
import { hasRejoined } from "./rules/record-decision.ts";
import {
  type DecisionRecord,
  isSamePrimary,
  overlooksBar,
  recordIn,
  takeOver,
  withOutdated,
} from "./rules/take-over.ts";
import type { SharedState, SharingClient } from "./state.ts";

/** Applies the snapshot's record, unless the client knows it or a later one. */
export function applyDecisions(
  client: SharingClient,
  sharedState: SharedState,
  cached: CachedSnapshot,
): DecisionRecord {
  const stored = recordIn(client.topology, decides(client) ? cached.endpoints : []);
  const record = applyDatabaseBars(client, stored);
  const isNew = record.number > sharedState.decisionNumber;
  if (isNew) sharedState.decisionNumber = record.number;
  const { topology: before, settings } = client;
  const seenByOthers = sightingsIn(before, record, settings.sharing.rules.evidenceMs);
  const seen: Topology = isAlike(seenByOthers, before.seenByOthers)
    ? before
    : { ...before, seenByOthers };
  // A client that alone was cut off from the primary goes back to it.
  const isRefuted = seenByOthers?.primaryUntil !== undefined &&
    before.decision?.id !== record.primary?.id;
  const wasLost = (sharedState.decisionOrigin ?? cached.origin) !== cached.origin;
  const applies = (isNew || isRefuted) && !(wasLost && overlooksBar(seen, record));
  const taken = applies ? takeOver(seen, record, settings.recovery) : seen;
  updateTopology(client, { type: "recorded", topology: withOutdated(taken, record) });
  if (record.primary && record.primary.id === taken.decision?.id) {
    sharedState.decisionOrigin = cached.origin;
  }
  return record;
}

/** Where a service fails over behind each address, there is nothing to decide. */
function decides(client: SharingClient): boolean {
  return [...client.endpoints.values()].some((one) => !isManaged(client, one));
}

function sightingsIn(
  topology: Topology,
  { entries, primary }: DecisionRecord,
  validMs: number,
): Topology["seenByOthers"] {
  const { id = "", answeredAt = -Infinity, suspectSince, held } =
    entries.find((one) => one.id === primary?.id) ?? {};
  const lostAt = findMember(topology, id)?.absence?.since ?? Infinity;
  const hasAnswered = answeredAt > lostAt + RECENT_MS;
  if (hasAnswered && suspectSince === undefined && held !== true) {
    return { primaryAt: answeredAt, primaryUntil: answeredAt + validMs };
  }
  const alone = entries.find((one) => one.aloneSince !== undefined);
  const answered = hasAnswered ? { primaryAt: answeredAt } : undefined;
  const lackingWrites = entries.filter((one) => one.lacksWrites).map((one) => one.id);
  const seen = lackingWrites.length > 0 ? { ...answered, lackingWrites } : answered;
  if (alone?.aloneSince === undefined) return seen;
  return { ...seen, alone: { id: alone.id, since: alone.aloneSince } };
}

/** What the client has decided and the record lacks, by endpoint, with the primary; empty: there is nothing to propose. */
export function proposedDecisions(
  client: SharingClient,
  { cached }: SharedState,
): ReadonlyMap<string, Decision> {
  const { topology, topology: { decision, disputed } } = client;
  const nothing = new Map<string, Decision>();
  if (!cached || !decision || disputed || !decides(client)) {
    return nothing;
  }
  const record = recordIn(topology, cached.endpoints);
  const chosen = findMember(topology, decision.id);
  if (!chosen || !isConfirmedPrimary(chosen) || !isStorable(decision)) return nothing;
  const isRecorded = record.primary !== undefined &&
    isSamePrimary(topology, decision, record.primary);
  if (!isRecorded && isOlderThanRecord(chosen, record)) return nothing;
  const bars = unrecordedBars(client, record);
  const { id, baseline: _, ...primary } = decision;
  return isRecorded && bars.size === 0 ? bars : bars.set(id, primary);
}

/** A primary is proposed only if the server itself has confirmed the role, and still answers. */
function isConfirmedPrimary({ role, claim, absence, bar }: Member): boolean {
  return role === "primary" && claim !== undefined && !absence && !bar;
}

/** Whether the member's last report is from before the decision for the recorded primary. */
function isOlderThanRecord({ said: lastReport }: Member, { primary }: DecisionRecord): boolean {
  return (lastReport?.at ?? -Infinity) < (primary?.at ?? -Infinity);
}

function unrecordedBars(client: SharingClient, record: DecisionRecord): Map<string, Decision> {
  const bars = new Map<string, Decision>();
  for (const member of client.topology.members) {
    const own = currentBar(
      member.isOtherDatabase ? { ...member, system: barScope(client) } : member,
    );
    if (own && isStorable(own) && lacksBar(record, member.endpoint.id, own)) {
      bars.set(member.endpoint.id, own);
    }
  }
  return bars;
}

/** A connector of the user's may report identifiers that the store would drop. They would be proposed for ever. */
function isStorable(decision: Decision): boolean {
  return isSameHistory(decision, readBy(HISTORY, decision));
}

/** The member's bar, as of its last report. */
function currentBar(
  { role, bar, system, said: lastReport, endpoint, isOtherDatabase }: Member,
): Decision | undefined {
  const at = Math.max(bar?.at ?? -Infinity, lastReport?.at ?? -Infinity);
  if (role === "foreign" && lastReport && (bar || isOtherDatabase)) {
    const isListedAsReplica = endpoint.role === "replica";
    return { reason: "foreign", system, generation: 0, at, isListedAsReplica };
  }
  return bar && (role === "foreign") === (bar.reason === "foreign") ? { ...bar, at } : undefined;
}

function lacksBar({ bars, entries }: DecisionRecord, id: string, own: Decision): boolean {
  if (entries.some((one) => one.id === id && hasRejoined(one, own))) return false;
  const recorded = bars.get(id);
  if (!recorded) return true;
  const isSame = recorded.reason === own.reason &&
    (own.reason === "foreign" ? recorded.system === own.system : isSameHistory(recorded, own));
  return !isSame && own.at > recorded.at;
}

/** Returns whether the client has something new to tell of the primary or the database. A proposal that was refused waits for the next sync. */
export function noteProposal(client: SharingClient, sharedState: SharedState): boolean {
  const { topology } = client;
  const decisions = [...proposedDecisions(client, sharedState)].map((
    [id, one],
  ) => [id, one.reason, one.system, one.generation]);
  const { alone, primaryUntil } = topology.seenByOthers ?? {};
  const waitsFor = topology.members.filter((m) =>
    (alone ?? primaryUntil) === undefined && aloneSince(topology, m) < Infinity
  );
  const databases = [...databasesToShare(client)].filter(([id, database]) =>
    client.endpoints.get(id)?.storedDatabase !== database
  );
  const news = [...decisions, ...waitsFor.map(({ endpoint }) => endpoint.id), ...databases];
  const summary = [sharedState.decisionNumber, ...news].join();
  const isNew = news.length > 0 && summary !== sharedState.lastProposal;
  sharedState.lastProposal = summary;
  return isNew;
}
