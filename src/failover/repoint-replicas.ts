/**
 * Waking repointed replicas. A standby may get its new primary just as its last attempt to connect fails. It then tries again
 * only after `wal_retrieve_retry_interval`, 5 seconds by default (`WaitForWALToBecomeAvailable`, xlogrecovery.c), and the new
 * primary's commits wait for it. Setting the same primary again wakes the standby.
 *
 * @module
 */

import type { ServerSession } from "./server-session.ts";
import type { ServerSessions } from "./server-sessions.ts";
import { wait } from "../async/wait.ts";
import { updateTopology } from "../topology/update-topology.ts";
import type { FailoverClient } from "./state.ts";

/** A repointed standby streams after 10 to 40 ms. */
export const WAKE_MS = 25;
/** A standby that cannot reach the new primary does not connect however often it is woken. */
const MAX_TIMES = 10;

/** Wakes the repointed replicas until all of them stream from their new primary. Never rejects. */
export async function wakeReplicas(sessions: ServerSessions): Promise<void> {
  const { client } = sessions;
  for (let times = 0; times < MAX_TIMES; times++) {
    const told = toldToFollow(sessions);
    if (told.length === 0 || (await wait(client, undefined, WAKE_MS)) === "closed") return;
    await Promise.all(told.map((session) => session.query()));
    for (const session of told) readmitReplica(client, session);
    if (!(await wakeWaitingReplicas(sessions))) return;
  }
}

/** Takes a replica back into the topology as soon as it has the new timeline, without waiting for the next health check. */
function readmitReplica(client: FailoverClient, { endpoint, view }: ServerSession): void {
  if (view?.role !== "replica" || endpoint.member.role !== "outdated") return;
  const { role, receiving, timeline, system } = view;
  const which = {
    ...(timeline === undefined ? {} : { timeline }),
    ...(system === undefined ? {} : { system }),
  };
  updateTopology(client, {
    type: "reported",
    id: endpoint.id,
    report: { role, receiving, ...which },
  });
}

/**
 * Wakes the replicas that had no changes of the newest timeline at the last query, and resolves to whether there were any.
 * Never rejects. A replica may report that it receives although it only waits at the end of an older timeline.
 */
export async function wakeWaitingReplicas(sessions: ServerSessions): Promise<boolean> {
  const newest = Math.max(...sessions.all.map(({ view }) => view?.timeline ?? 0));
  const asleep = toldToFollow(sessions).filter(({ view, locked }) => {
    // Without its lock another process may have fenced the replica since.
    if (!view || locked !== "us") return false;
    return !view.receiving || (view.timeline ?? newest) < newest;
  });
  await Promise.all(asleep.map(async (session) => {
    try {
      await session.change((one) => one.follow(session.view?.upstream ?? ""));
    } catch {
      // The replica connects by itself, only later.
    }
  }));
  return asleep.length > 0;
}

function toldToFollow({ all, from }: ServerSessions): readonly ServerSession[] {
  const leaders = new Set(
    all.filter(({ endpoint }) => endpoint !== from)
      .map(({ endpoint }) => endpoint.connector.followAt),
  );
  return all.filter(({ view }) => view?.role === "replica" && leaders.has(view.upstream));
}
