/**
 * Checks a bookmark from outside, such as from a cookie: its signature, whether it is of this database, and whether it is
 * of a newer primary than the one known here. A read needs only the signature, if its server has reached the bookmark
 * (`wait-for-position.ts`).
 *
 * @module
 */

import { BookmarkError, UnavailableError } from "../errors.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { Signer } from "../ports/signer.ts";
import { hasNoPosition } from "../topology/replication-positions.ts";
import { askPrimary, lacksPrimary, logInToPrimary } from "./ask-primary.ts";
import { searchPrimary } from "../failover/waiting/find-primary.ts";
import type { SessionScope } from "./state.ts";

/** The primary has answered, and is older than the bookmark. */
export class OlderPrimaryError extends UnavailableError {}

/** Throws a `BookmarkError` unless one of the signers made the signature. Every signer is always asked. */
export async function verify(
  signers: readonly Signer[],
  text: string,
  signature: string,
): Promise<void> {
  const answers = await Promise.all(signers.map((signer) => signer.verify(text, signature)));
  if (answers.includes(true)) return;
  throw new BookmarkError(
    "options.bookmark was changed, or not signed with session.bookmarkSecret",
  );
}

/** Whether the bookmark is of the known primary, or of one of its predecessors. */
export function isCurrent({ client }: SessionScope, bookmark: Bookmark): boolean {
  const { system, timeline, primary } = client.replicationPositions.history;
  const { decision, lastPrimary } = client.topology;
  // The store's record does not show that the primary's address still leads there.
  if (decision && (lastPrimary ?? primary) === undefined) return false;
  return system === bookmark.system && timeline >= bookmark.timeline;
}

/** Whether nothing is known for the bookmark, or against it. */
export function isUndecided(scope: SessionScope, bookmark: Bookmark): boolean {
  return !isCurrent(scope, bookmark) && whyInvalid(scope, bookmark) === undefined;
}

/**
 * Resolves to whether the primary reports positions. Throws a `BookmarkError` if the bookmark is of another database or of
 * a former cluster, and an `UnavailableError` while only an older primary is found: that may be an old primary that came
 * back, and the session must neither write to it nor read from it. Also throws one if the primary does not answer: the caller
 * then waits for a primary as every call does.
 *
 * @param isOfVisitor it may be forged, or from before a restore, so it is also invalid if all servers deny its timeline
 */
export async function checkBookmark(
  scope: SessionScope,
  bookmark: Bookmark,
  isOfVisitor = false,
): Promise<boolean> {
  if (isCurrent(scope, bookmark)) return true;
  const startedAt = scope.client.runtime.clock.now();
  await scope.client.hooks.awaitSharedState?.(scope);
  const isReachable = await logInToPrimary(scope);
  if (isCurrent(scope, bookmark)) return true;
  // Another process may have seen an upgrade or a failover first.
  let answer = isReachable ? await askPrimary(scope) : "unreachable";
  if (answer === "noPrimary" || (typeof answer === "object" && isUndecided(scope, bookmark))) {
    await searchPrimary(scope);
    // The search ends soon after an old primary has answered, and the new one may be farther away.
    const { probes } = scope.pending;
    for (
      let left = probes.size;
      left > 0 && probes.size > 0 && isUndecided(scope, bookmark);
      left--
    ) {
      await Promise.race(probes.values());
    }
    // A distant store may know that the newer primary is only restarting.
    if (isUndecided(scope, bookmark)) await scope.client.hooks.awaitSharedState?.(scope, "record");
    answer = await askPrimary(scope);
  }
  const refusal = whyInvalid(scope, bookmark);
  if (refusal !== undefined) throw new BookmarkError(refusal);
  if (answer === "unsupported") return false;
  const { timeline } = scope.client.replicationPositions.history;
  if (isCurrent(scope, bookmark)) return true;
  if (lacksPrimary(answer)) {
    throw new UnavailableError(
      "No primary answered, so the bookmark could not be checked: nothing is read or written",
      { kind: "unavailable" },
    );
  }
  if (isOfVisitor && isDeniedByAll(scope, bookmark, startedAt)) {
    throw new BookmarkError("No server has the bookmark's timeline");
  }
  throw new OlderPrimaryError(
    `The bookmark is from a newer primary (${bookmark.timeline}) than the current one (${timeline}): nothing is read or written there`,
    { kind: "unavailable" },
  );
}

/**
 * Whether every server has reported an older timeline than the bookmark's since `since`. A single address is no
 * evidence: it may still lead to the old primary.
 */
function isDeniedByAll({ client }: SessionScope, bookmark: Bookmark, since: number): boolean {
  const { members } = client.topology;
  return members.length > 1 && members.every(({ said: lastReport }) => {
    if (!lastReport || lastReport.at < since) return false;
    const { generation = 0, timeline = generation } = lastReport.report;
    return timeline < bookmark.timeline;
  });
}

/** Why the bookmark will never be valid here; `undefined`: it may be. */
function whyInvalid({ client }: SessionScope, bookmark: Bookmark): string | undefined {
  const { system = bookmark.system, timeline, former } = client.replicationPositions.history;
  const isOther = system !== bookmark.system;
  const isFormer = former?.system === bookmark.system &&
    (isOther || (timeline < bookmark.timeline && bookmark.timeline <= former.timeline));
  if (!isFormer && !isOther) return undefined;
  const cluster = "former cluster, which an upgrade or a restore has replaced";
  const of = isOther
    ? `${isFormer ? "the" : "another database, or from a"} ${cluster}`
    : `timeline ${bookmark.timeline}, but the primary is an earlier one or a restored backup, of ` +
      `timeline ${timeline}: the bookmark's writes may be gone`;
  return `options.bookmark is from ${of}. Continue without it`;
}

/** A time at which the writes of a checked bookmark had been made: the earliest that is known. */
export function writtenBy(scope: SessionScope, bookmark: Bookmark): number {
  const { replicationPositions: { history }, endpoints, runtime } = scope.client;
  const timeline = history.primary?.timeline ?? 0;
  const passed = history.passed.find(({ position }) =>
    timeline > bookmark.timeline ||
    (timeline === bookmark.timeline && position >= bookmark.position)
  );
  // For the next session with this bookmark.
  if (!passed && [...endpoints.values()].some(hasNoPosition)) {
    scope.keep(askPrimary(scope));
  }
  return passed?.at ?? runtime.clock.now();
}
