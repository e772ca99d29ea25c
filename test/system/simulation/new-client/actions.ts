/** What can happen to a server, when, and how often. */

import type { Cluster } from "./cluster.ts";
import type { Server, State } from "./server.ts";

interface Action {
  /** Its relative frequency in this state; 0 where it is impossible. */
  weight(server: Server, cluster: Cluster): number;
  /** Absent for an operator's command, which a client runs. */
  run?(server: Server, cluster: Cluster): void;
  /** The step takes so long, and then `end` runs. */
  readonly durationMs?: number;
  end?(server: Server): void;
}

export type ActionName =
  | "crash"
  | "stop"
  | "freeze"
  | "partition"
  | "reject"
  | "restart"
  | "reboot"
  | "stayAway"
  | "resume"
  | "promote"
  | "repoint"
  | "rewind"
  | "restore"
  | "restoreAll"
  | "upgrade"
  | "breakReplication"
  | "mendReplication"
  | "autovacuum"
  | "heartbeat"
  | "walReceiver"
  | "checkpoint"
  | "manyWrites"
  | "choose";

const when = (isPossible: boolean, weight: number): number => isPossible ? weight : 0;

const isInUse = (server: Server, { lastWritten }: Cluster): boolean =>
  server === lastWritten && server.isUp && server.isPrimary;

function fault(state: State): Action {
  return {
    weight: (server, { servers }) =>
      when(server.isUp, (server.isPrimary ? 4 : 1) / (servers.every(({ isUp }) => isUp) ? 1 : 4)),
    run(server, cluster) {
      if (state === "stopped") server.checkpoint();
      cluster.replicate();
      server.enter(state);
    },
  };
}

/** Whether a primary that lacks this server's writes is running. */
const hasBarredRival = (server: Server, cluster: Cluster): boolean =>
  cluster.servers.some((one) => one.isUp && cluster.barredFor(one) === server);

/** A fault that ends while calls wait. It matters most for the only server, and beside a replaced primary. */
function outage(state: State, durationMs: number): Action {
  return {
    ...fault(state),
    weight(server, cluster) {
      const isCritical = cluster.servers.length === 1 || hasBarredRival(server, cluster);
      return when(server.isUp, isCritical ? 15 : 1);
    },
    durationMs,
    end: (server) => server.resume(),
  };
}

export const ACTIONS: Readonly<Record<ActionName, Action>> = {
  crash: fault("crashed"),
  stop: fault("stopped"),
  freeze: fault("frozen"),
  partition: fault("partitioned"),
  reject: fault("rejecting"),
  restart: outage("stopped", 12_000),
  reboot: outage("crashed", 20_000),
  stayAway: {
    weight: (server, cluster) => when(!server.isUp && hasBarredRival(server, cluster), 8),
    run() {},
    durationMs: 600_000,
  },
  resume: { weight: ({ isUp }) => when(!isUp, 20), run: (server) => server.resume() },
  promote: {
    weight: (server, cluster) =>
      when(server.isUp && !server.isPrimary, cluster.primaryBeside(server) ? 3 : 80),
    run: (server, cluster) => cluster.promote(server),
  },
  repoint: {
    weight(server, cluster) {
      const primary = cluster.primaryBeside(server);
      return when(
        server.isUp && !server.isPrimary && primary !== undefined && primary !== server.upstream,
        12,
      );
    },
    run: (server, cluster) => server.upstream = cluster.primaryBeside(server),
  },
  rewind: {
    weight: (server, cluster) =>
      when(
        !isInUse(server, cluster) && !server.sender && cluster.primaryBeside(server) !== undefined,
        8,
      ),
    run: (server, cluster) => cluster.rewind(server, cluster.primaryBeside(server) as Server),
  },
  restore: {
    weight: (server, cluster) => when(isInUse(server, cluster), 1),
    run: (server, cluster) => cluster.restore(server),
  },
  restoreAll: {
    weight: (server, cluster) =>
      when(isInUse(server, cluster), server.data.branch.timeline > 1 ? 4 : 1),
    run(server, cluster) {
      cluster.restore(server);
      for (const other of cluster.servers) if (other !== server) cluster.rewind(other, server);
    },
  },
  upgrade: {
    weight: (server, cluster) => when(isInUse(server, cluster), 2),
    run: (server, cluster) => cluster.upgrade(server),
  },
  breakReplication: {
    weight: ({ sender }) => when(sender !== undefined, 3),
    run: (server) => server.isReplicationBroken = true,
  },
  mendReplication: {
    weight: (server) => when(server.isReplicationBroken && !server.isPrimary, 10),
    run: (server) => server.isReplicationBroken = false,
  },
  autovacuum: {
    weight: ({ canCommit }) => when(canCommit, 5),
    run: (server) => server.commit(12, 60),
  },
  heartbeat: {
    weight: (server) => when(server.isPrimary && !server.hasHeartbeat, 3),
    run: (server) => server.hasHeartbeat = true,
  },
  walReceiver: {
    weight: ({ isPrimary, hasUnlistedReceiver }) => when(isPrimary && !hasUnlistedReceiver, 4),
    run: (server) => server.hasUnlistedReceiver = true,
  },
  checkpoint: {
    weight: ({ canCommit }) => when(canCommit, 2),
    run: (server) => server.checkpoint(),
  },
  manyWrites: {
    weight: (server, cluster) => when(isInUse(server, cluster), 2),
    run: (server, cluster) => cluster.write(server, 300),
  },
  choose: {
    weight: (server, cluster) =>
      when(server.isUp && server.isPrimary && cluster.rivalOf(server) !== undefined, 8),
  },
};
