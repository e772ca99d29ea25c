/** What the queries of `adapters/shared/postgres/admin/` return to an ordinary role. */

import type { Lags } from "../../../../adapters/shared/postgres/admin/replication-lag.ts";
import type { ReplicationPosition } from "../../../../src/model/replication-position.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import type { Vitals } from "../../../../src/ports/connector.ts";
import type { Server } from "./server.ts";

function identityOf(
  { isPrimary, data, run }: Server,
): Pick<ReplicationPosition, "role" | "system" | "server"> {
  const role = isPrimary ? "primary" : "replica";
  return { role, system: data.system, server: String(run.startedAt / 1_000) };
}

export function roleOf(server: Server, all: readonly Server[]): RoleReport {
  const { data, run: { startedAt, receivedPosition = 0, ...replay } } = server;
  const common = {
    ...identityOf(server),
    ...replay,
    transactions: data.transactions,
    reportedAt: Date.now(),
  };
  if (!server.isPrimary) {
    const receiving = server.sender !== undefined;
    return { ...common, replayedTimeline: data.checkpoint.timeline, receivedPosition, receiving };
  }
  const { replayedPosition, replicatedAt } = replay;
  const isPromoted = receivedPosition > 0 || replicatedAt !== undefined;
  const standbys = all.filter(({ sender }) => sender === server);
  return {
    ...common,
    startedAt,
    isSubscriber: false,
    generation: data.branch.timeline,
    followers: standbys.length + Number(server.hasUnlistedReceiver),
    position: data.position,
    checkpointPosition: data.checkpoint.position,
    ...((isPromoted || replayedPosition === undefined) && { hasWritten: server.hasWritten }),
    ...(isPromoted && { forkedAt: data.branch.from }),
    ...(receivedPosition > 0 && { hasStreamed: true }),
  };
}

export function positionOf(server: Server): ReplicationPosition {
  const { branch: { timeline }, checkpoint, position } = server.data;
  const common = { ...identityOf(server), position: BigInt(position) };
  if (!server.isPrimary) {
    const lastCommitAt = server.sender === undefined ? undefined : server.run.replicatedAt;
    return { ...common, timeline: checkpoint.timeline, lastCommitAt };
  }
  const checkpointAt = checkpoint.timeline === timeline ? checkpoint.at + 1_000 : Infinity;
  const timelineSince = timeline > 1 ? Math.min(Date.now() - 250, checkpointAt) : undefined;
  return { ...common, timeline, timelineSince };
}

/** `lags` is the connector's memory of its earlier measurements. */
export function vitalsOf({ run, data, isPrimary, sender }: Server, lags: Lags): Vitals {
  const now = Date.now();
  const heardAt = sender === undefined ? null : now;
  const replay = [run.receivedPosition, run.replayedPosition, run.replicatedAt];
  const lagMs = lags.read([run.startedAt, !isPrimary, now, heardAt, false, ...replay]);
  return {
    connectionsUsed: 5,
    connectionsMax: 97,
    position: BigInt(data.position),
    ...(lagMs !== undefined && { lagMs }),
  };
}
