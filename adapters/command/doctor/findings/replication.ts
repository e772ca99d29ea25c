/**
 * Findings about replication, and about what happens when the primary dies.
 *
 * @module
 */

export const REPLICATION = {
  "old-timeline": {
    level: "problem",
    says: "<server> has stayed on timeline <old>, and the primary is on <new>: it gets no changes.",
    advice: "holdfast reads nothing there. Stop it, and bring it back as a replica:",
    commands: [
      "pg_rewind -R -D $PGDATA \\",
      "  --source-server='host=<host> port=<port> user=postgres'",
    ],
  },
  "no-changes": {
    level: "problem",
    says: "<server> gets no changes from a primary: its replication lag keeps growing.",
    advice: "Its log says why. This setting has its primary's address and the login:",
    commands: ["show primary_conninfo;"],
  },
  "paused": {
    level: "problem",
    says: "<server> receives changes and does not apply them: its replay is paused.",
    advice: "Resume the replay. On that replica, as a superuser:",
    commands: ["select pg_wal_replay_resume();"],
  },
  "commits-wait": {
    level: "problem",
    says:
      "Commits on <server> wait for <needed> of the replicas <names>, and <there> of them streams: they never end.",
    advice: "Bring the missing ones back. Until then, as a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = '<streaming>';",
      "select pg_reload_conf();",
    ],
  },
  "asynchronous": {
    level: "advice",
    says: "Replication is asynchronous: when <server> dies, its last commits are lost.",
    advice:
      "Turn on synchronous replication, which adds a round trip to each commit. As a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = '<names>';",
      "select pg_reload_conf();",
    ],
  },
  "asynchronous/one-replica": {
    level: "advice",
    says: "Replication is asynchronous: when <server> dies, its last commits are lost.",
    advice:
      "Synchronous replication takes two streaming replicas: with one, commits hang while it is down. Once there are two, as a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = 'ANY 1 (*)';",
      "select pg_reload_conf();",
    ],
  },
  "asynchronous/server-setting": {
    level: "advice",
    says:
      "Replication is asynchronous, as synchronous_commit is <value>: when <server> dies, its last commits are lost.",
    advice: "Turn it on, which adds a round trip to each commit. As a superuser on <server>:",
    commands: ["alter system set synchronous_commit = on;", "select pg_reload_conf();"],
  },
  "asynchronous/role-setting": {
    level: "advice",
    says:
      "Replication is asynchronous for <user>, whose synchronous_commit is <value>: when <server> dies, its last commits are lost.",
    advice: "Remove that setting from the URL if it is there. Otherwise, as <user>:",
    commands: ["alter role <user> in database <database> set synchronous_commit = on;"],
  },
  "same-name": {
    level: "advice",
    says:
      "Several replicas of <server> are called <name>: it cannot tell which of them has a commit.",
    advice: "Give each a name of its own, and restart it:",
    commands: ["cluster_name = '…'"],
  },
  "no-way-back": {
    level: "advice",
    says:
      "<server> could not follow another primary after a failover: it does not know how to log in.",
    advice:
      "Set primary_conninfo as on the replicas, with their user and password in place of the dots, but with a name of its own. As a superuser on <server>:",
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
    advice: "Make no endpoint of it, or keep reads away from it with readPreference.maxLagMs.",
  },
  "late-on-purpose/balanced": {
    level: "advice",
    says: "<server> is kept <delay> behind the primary (recovery_min_apply_delay).",
    advice: "Take it out of the load balancer: any read there may get its old rows.",
  },
  "alone": {
    level: "note",
    says: "Nothing can replace <server>: while it is down, calls wait for it, and then fail.",
  },
  "can-fail-over": {
    level: "note",
    says: "When <primary> dies, <replicas> can replace it. This lets holdfast do it:",
    commands: ['recovery: { failover: "automatic", synchronous: <count> }'],
  },
  "platform": {
    level: "note",
    says:
      "<platform> carries out failovers. holdfast follows, and calls wait meanwhile: that needs no option and no grant.",
  },
  "failover-rights": {
    level: "note",
    says:
      "holdfast follows a failover without any grant. Only if it is to carry one out itself (recovery.failover), <user> needs these, from a superuser on <server>:",
    commands: ["<grants>"],
  },
  "no-direct-url": {
    level: "note",
    says:
      "If holdfast is to carry out failovers (recovery.failover), it cannot go through a pooler, as at <servers>.",
    advice: "Give the server's own address as well: here as one more URL, and in the program so:",
    commands: ["postgres({ url, directUrl })"],
  },
  "no-direct-url/balanced": {
    level: "note",
    says:
      "If holdfast is to carry out failovers (recovery.failover), it needs an endpoint for each server behind <servers>.",
  },
  "statistics-grant": {
    level: "note",
    says:
      "Optional: with this grant, holdfast's replication lag includes what a replica has not received yet, over a slow or silent connection. It also lets the role see other roles' statements. On the primary:",
    commands: ["grant pg_read_all_stats to <user>;"],
  },
} as const;
