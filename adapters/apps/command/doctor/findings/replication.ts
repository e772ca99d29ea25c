/**
 * Findings about replication and failover.
 *
 * @module
 */

/** Before PostgreSQL 16, `pg_rewind` changes nothing until the promoted server has finished a checkpoint. */
export const REWIND = [
  "psql 'host=<host> port=<port> user=postgres' -c checkpoint",
  "pg_rewind -R -D $PGDATA \\",
  "  --source-server='host=<host> port=<port> user=postgres'",
] as const;

export const REPLICATION = {
  "old-timeline": {
    level: "problem",
    says: "<server> has stayed on timeline <old>, and the primary is on <new>: it receives no WAL.",
    advice:
      "holdfast sends no reads to this replica. Stop it, and rejoin it as a replica. If pg_rewind fails, it needs a new base backup (pg_basebackup -R):",
    commands: REWIND as typeof REWIND,
  },
  "no-changes": {
    level: "problem",
    says: "<server> receives no WAL from a primary: its replication lag keeps growing.",
    advice:
      "Check the replica's log for the cause. This setting has its primary's address and the login:",
    commands: ["show primary_conninfo;"],
  },
  "paused": {
    level: "problem",
    says: "<server> receives WAL but does not apply it: replay is paused.",
    advice: "Resume the replay. On that replica, as a superuser:",
    commands: ["select pg_wal_replay_resume();"],
  },
  "commits-wait": {
    level: "problem",
    says:
      "Commits on <server> wait for <needed> of the replicas <names>, but too few are streaming (<there>): commits hang.",
    advice: "Restore the missing replicas. Until then, as a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = '<streaming>';",
      "select pg_reload_conf();",
    ],
  },
  "asynchronous": {
    level: "advice",
    says: "Replication is asynchronous: if <server> fails, its latest commits may be lost.",
    advice:
      "Turn on synchronous replication, which adds a round trip to each commit. As a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = '<names>';",
      "select pg_reload_conf();",
    ],
  },
  "asynchronous/one-replica": {
    level: "advice",
    says: "Replication is asynchronous: if <server> fails, its latest commits may be lost.",
    advice:
      "Synchronous replication needs two streaming replicas: with one, commits hang while it is down. Once there are two, as a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = 'ANY 1 (*)';",
      "select pg_reload_conf();",
    ],
  },
  "asynchronous/server-setting": {
    level: "advice",
    says:
      "Replication is asynchronous, as synchronous_commit is <value>: if <server> fails, its latest commits may be lost.",
    advice: "Turn it on, which adds a round trip to each commit. As a superuser on <server>:",
    commands: ["alter system set synchronous_commit = on;", "select pg_reload_conf();"],
  },
  "asynchronous/role-setting": {
    level: "advice",
    says:
      "Replication is asynchronous for <user>, whose synchronous_commit is <value>: if <server> fails, its latest commits may be lost.",
    advice: "Remove that setting from the URL if it is there. Otherwise, as <user>:",
    commands: ["alter role <user> in database <database> set synchronous_commit = on;"],
  },
  "same-name": {
    level: "advice",
    says:
      "Several replicas of <server> are called <name>: the primary cannot tell which replica acknowledged a commit.",
    advice: "Give each replica a unique name, and restart it:",
    commands: ["cluster_name = '…'"],
  },
  "no-way-back": {
    level: "advice",
    says:
      "<server> could not rejoin as a replica after a failover: its primary_conninfo is not set.",
    advice:
      "Set primary_conninfo as on the replicas, with their user and password in place of the dots, but with a unique application_name. As a superuser on <server>:",
    commands: [
      "alter system set primary_conninfo =",
      "  'host=<other> port=<port> user=… password=… application_name=<name>';",
      "select pg_reload_conf();",
    ],
  },
  "late": {
    level: "advice",
    says: "<server> is <lag> behind the primary.",
    advice:
      "Long queries on a replica delay its replay; this lists them. readPreference.maxLagMs keeps reads away from it.",
    commands: [
      "select pid, now() - xact_start as since, query from pg_stat_activity",
      "  where state != 'idle' order by since desc limit 5;",
    ],
  },
  "late/stalled": {
    level: "advice",
    says:
      "<server> is behind: it has not received <size> that the primary wrote more than <time> ago.",
    advice:
      "Its connection to the primary is slow or stalled. Check the network between them, and the replica's disk.",
  },
  "late-on-purpose": {
    level: "advice",
    says: "<server> is kept <delay> behind the primary (recovery_min_apply_delay).",
    advice:
      "Do not configure it as an endpoint, or keep reads away from it with readPreference.maxLagMs.",
  },
  "late-on-purpose/balanced": {
    level: "advice",
    says: "<server> is kept <delay> behind the primary (recovery_min_apply_delay).",
    advice:
      "Take it out of the load balancer: any read through that address may return stale rows.",
  },
  "alone": {
    level: "note",
    says:
      "<server> has no replica to fail over to: while it is down, calls wait for it, and then fail.",
  },
  "can-fail-over": {
    level: "note",
    says: "If <primary> fails, <replicas> can replace it. This option turns on automatic failover:",
    commands: ['recovery: { failover: "automatic", synchronous: <count>, failoverAfterMs: 5000 }'],
  },
  "platform": {
    level: "note",
    says:
      "<platform> performs failovers. holdfast finds the new primary, and calls wait meanwhile: that needs no option and no grant.",
  },
  "failover-rights": {
    level: "note",
    says:
      "holdfast needs no grant to find a new primary. To perform failovers (recovery.failover), <user> needs these privileges from a superuser on <server>:",
    commands: ["<grants>"],
  },
  "no-direct-url": {
    level: "note",
    says:
      "To perform failovers (recovery.failover), holdfast cannot go through a pooler, as at <servers>.",
    advice: "Pass the server's direct URL as well, both to doctor and to the connector:",
    commands: ["postgres({ url, directUrl })"],
  },
  "no-direct-url/balanced": {
    level: "note",
    says:
      "To perform failovers (recovery.failover), holdfast needs an endpoint for each server behind <servers>.",
  },
  "statistics-grant": {
    level: "note",
    says:
      "Optional: with this grant, holdfast's replication lag includes WAL that a replica has not received yet, over a slow or silent connection. It also lets the role see other roles' statements. On the primary:",
    commands: ["grant pg_read_all_stats to <user>;"],
  },
} as const;
