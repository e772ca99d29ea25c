/**
 * The findings of `doctor`, by their stable codes. `--json` prints each with `code`, `level`, `servers`, `says`, `advice`
 * and `commands`.
 *
 * Names in `<…>` are filled in. An advice is a sentence, and the commands are what it takes to follow it.
 *
 * @module
 */

/** `problem`: calls fail, or will. `advice`: it works, and could do better. `note`: what holdfast does there. */
export type Level = "problem" | "advice" | "note";

interface Entry {
  readonly level: Level;
  readonly says: string;
  readonly advice?: string;
  readonly commands?: readonly string[];
}

/** In the order in which they are told, level by level. */
export const ENTRIES = {
  // The way to the server.
  "no-url": {
    level: "problem",
    says: "<server> is not usable: <found>.",
    advice: "Allowed is <allowed>.",
  },
  "unknown-host": {
    level: "problem",
    says: "The name <host> is not known.",
    advice:
      "Check the spelling. A private name resolves only in its own network: run doctor there.",
  },
  "refused": {
    level: "problem",
    says: "<server> refuses the connection.",
    advice:
      "Start the server, or correct the port. On its machine, this shows which ports are listened on:",
    commands: ["ss -ltn"],
  },
  "unreachable": {
    level: "problem",
    says: "<server> cannot be reached: no answer within <time>.",
    advice:
      "The server is off, or a firewall drops this machine's packets. Allow this machine's address there, or run this where the application runs.",
  },
  "silent": {
    level: "problem",
    says: "<server> accepts connections, but does not answer within <time>.",
    advice:
      "The server hangs, needs longer to wake up, or is a pooler that has lost its server. Check its log.",
  },
  "hung-up": {
    level: "problem",
    says: "<server> accepts connections, and closes them at once.",
    advice:
      "It is a load balancer or a tunnel whose server is down, or not PostgreSQL. Check the server behind it.",
  },
  "not-postgres": {
    level: "problem",
    says: "The service at <server> is <what>.",
    advice: "Correct the port. PostgreSQL's is 5432 as a rule, PgBouncer's 6432.",
  },
  "login-refused": {
    level: "problem",
    says: "<server> refuses the login: <reason>.",
    advice:
      "Correct the user or the password. In a URL, %2F stands for /, %3F for ?, %23 for #, %40 for @, %25 for %.",
  },
  "not-allowed": {
    level: "problem",
    says: "<server> refuses logins from this machine: <reason>.",
    advice: "Add a line like the first one to the server's pg_hba.conf, and reload it:",
    commands: ["hostssl <database> <user> <address> scram-sha-256", "select pg_reload_conf();"],
  },
  "tls-demanded": {
    level: "problem",
    says: "<server> refuses logins from this machine without TLS: <reason>.",
    advice: "Ask for TLS in the URL, in place of any sslmode it has:",
    commands: ["?sslmode=verify-full"],
  },
  "no-database": {
    level: "problem",
    says: "<server> has no database <database>.",
    advice: "Correct the name at the end of the URL, or create the database:",
    commands: ["create database <database>;"],
  },
  "no-tls": {
    level: "problem",
    says: "<server> does not support TLS, which this connection requires.",
    advice:
      "Turn TLS on in the server (ssl = on, and a certificate). Only in a trusted network, turn it off in the URL, in place of any sslmode it has:",
    commands: ["?sslmode=disable"],
  },
  "certificate-expired": {
    level: "problem",
    says: "The certificate of <server> has expired.",
    advice: "Replace the certificate (ssl_cert_file), and reload the server's configuration:",
    commands: ["select pg_reload_conf();"],
  },
  "certificate-name": {
    level: "problem",
    says: "The certificate of <server> is for another name.",
    advice:
      "Use the host name in the certificate, or check only its authority, in place of any sslmode in the URL:",
    commands: ["?sslmode=verify-ca&sslrootcert=ca.pem"],
  },
  "certificate-authority": {
    level: "problem",
    says: "The certificate of <server> is not signed by an authority that this machine trusts.",
    advice:
      "Get the certificate of the server's authority from its operator, and name the file in the URL, in place of any sslmode it has:",
    commands: ["?sslmode=verify-full&sslrootcert=ca.pem"],
  },
  "full": {
    level: "problem",
    says: "<server> has no connection left: <reason>.",
    advice:
      "Lower pool.max, or use a connection pooler. This shows the open connections by application:",
    commands: [
      "select usename, application_name, state, count(*)",
      "  from pg_stat_activity group by 1, 2, 3;",
    ],
  },
  "starting": {
    level: "problem",
    says: "<server> is not ready after <time>: <reason>.",
    advice: "Run doctor again in a minute. If the problem remains, check the server's log.",
  },
  "no-server": {
    level: "problem",
    says: "The pooler at <server> does not reach its server: <reason>.",
    advice: "Start the server, or correct its address in the pooler's configuration.",
  },
  "no-connection": {
    level: "problem",
    says: "<server> cannot be used: <reason>.",
    advice: "Connect with psql, which reports more, and check the server's log.",
  },
  "broken-off": {
    level: "problem",
    says: "<server> stopped answering during the checks: <reason>.",
    advice:
      "Run doctor again. If the problem remains, the server is overloaded or the network drops connections.",
  },
  "mysql": {
    level: "advice",
    says: "<server> is a MySQL address, and doctor checks only PostgreSQL.",
    advice:
      "holdfast connects to PlanetScale (holdfast/planetscale), where replicas and failover are the platform's.",
  },
  // Roles.
  "no-primary": {
    level: "problem",
    says: "There is no primary here: every write fails. <servers> can only be read.",
    advice: "Give the URL of the primary as well.",
  },
  "two-primaries": {
    level: "problem",
    says: "<stale> and <server> are both primaries: each takes writes that the other one lacks.",
    advice:
      "holdfast uses <server>. Stop <stale>, save what only it has, and bring it back as a replica:",
    commands: [
      "pg_rewind -R -D $PGDATA \\",
      "  --source-server='host=<host> port=<port> user=postgres'",
    ],
  },
  "other-database": {
    level: "problem",
    says: "<server> is not a replica of <other>: it is another database.",
    advice: "Correct its address. holdfast sends nothing there.",
  },
  "other-name": {
    level: "problem",
    says: "<server> leads to the database <name>, and <other> to <otherName>.",
    advice:
      "Correct the name at the end of the URL: holdfast reads from both as if they held the same rows. Two databases need a holdfast each.",
  },
  "read-only": {
    level: "problem",
    says: "The primary <server> refuses every write: default_transaction_read_only is on.",
    advice:
      "Its disk was full, or a switchover was interrupted. If neither is so any more, as a superuser:",
    commands: ["alter system reset default_transaction_read_only;", "select pg_reload_conf();"],
  },
  "statement-mode": {
    level: "problem",
    says: "The pooler at <server> is in statement mode: every transaction fails.",
    advice: "Change this in its configuration, and reload it:",
    commands: ["pool_mode = transaction"],
  },
  // Replicas.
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
  // Connections.
  "too-many-connections": {
    level: "problem",
    says:
      "<processes> processes with <pool> connections each want <wanted>, and <server> allows <most>.",
    advice: "Lower the pool size:",
    commands: ["pool: { max: <fits> }"],
  },
  "too-many-processes": {
    level: "problem",
    says: "<processes> processes want a connection each, and <server> allows <most>.",
    advice: "Put a pooler in between, such as PgBouncer with this setting, and use its address:",
    commands: ["pool_mode = transaction"],
  },
  "nearly-full": {
    level: "problem",
    says: "<server> has <used> of its <most> connections in use.",
    advice: "Lower pool.max. This shows the open connections by application:",
    commands: [
      "select usename, application_name, state, count(*)",
      "  from pg_stat_activity group by 1, 2, 3;",
    ],
  },
  // What could be better.
  "clear-text": {
    level: "advice",
    says:
      "The connection to <server> is not encrypted, although the server supports TLS: others on the network can read it.",
    advice: "Ask for TLS at the end of the URL, in place of sslmode=disable:",
    commands: ["?sslmode=<mode>"],
  },
  "unverified": {
    level: "advice",
    says: "The connection to <server> is encrypted, but the server's certificate is not checked.",
    advice: "Its certificate would pass. Ask for the check in the URL, in place of its sslmode:",
    commands: ["?sslmode=verify-full"],
  },
  "unverified-authority": {
    level: "advice",
    says: "The connection to <server> is encrypted, but the server's certificate is not checked.",
    advice:
      "Get the certificate of the server's authority from its operator, and name the file in the URL, in place of any sslmode it has:",
    commands: ["?sslmode=verify-full&sslrootcert=ca.pem"],
  },
  "certificate-ends": {
    level: "advice",
    says:
      "The certificate of <server> expires on <date>. From then on, clients that check it cannot connect.",
    advice: "Replace the certificate (ssl_cert_file), and reload the server's configuration:",
    commands: ["select pg_reload_conf();"],
  },
  "asynchronous": {
    level: "advice",
    says: "Commits on <server> wait for no replica: when it dies, the last ones are lost.",
    advice:
      "Turn on synchronous replication, which adds a round trip to each commit. As a superuser on <server>:",
    commands: [
      "alter system set synchronous_standby_names = '<names>';",
      "select pg_reload_conf();",
    ],
  },
  "same-name": {
    level: "advice",
    says:
      "Several replicas of <server> are called <name>: it cannot tell which of them has a commit.",
    advice: "Give each a name of its own, and restart it:",
    commands: ["cluster_name = '…'"],
  },
  "failover-rights": {
    level: "advice",
    says: "The role <user> may not carry out a failover.",
    advice: "If holdfast is to do it (recovery.failover), as a superuser on <server>:",
    commands: ["<grants>"],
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
  "no-direct-url": {
    level: "advice",
    says: "A failover cannot be carried out through a pooler, as at <servers>.",
    advice: "Give the server's own address as well: here as one more URL, and in the program so:",
    commands: ["postgres({ url, directUrl })"],
  },
  "unnamed-replicas": {
    level: "advice",
    says: "<server> has <count> that you did not name.",
    advice:
      "Name all of them here, and make endpoints of them: they can serve reads, and replace the primary.",
  },
  "same-server": {
    level: "advice",
    says: "<servers> are one server.",
    advice: "Make one endpoint of it: two would count its load and its failures twice.",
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
  "late-on-purpose": {
    level: "advice",
    says: "<server> is kept <delay> behind the primary (recovery_min_apply_delay).",
    advice: "Make no endpoint of it, or keep reads away from it with readPreference.maxLagMs.",
  },
  "slow-start": {
    level: "advice",
    says: "<server> took <time> to answer at first, and <next> then: it was asleep or starting.",
    advice: "If the database scales to zero, set these options, so that it has time to wake up:",
    commands: [
      "postgres({ url, scalesToZero: true })",
      "execution: { timeout: { connectionMs: 15_000 } }",
    ],
  },
  "far-away": {
    level: "advice",
    says: "<server> is far from here: a round trip takes <time>.",
    advice: "Run this where the application runs. If it is as far from there, move one of them.",
  },
  "old-version": {
    level: "advice",
    says: "<server> runs PostgreSQL <version>, which has had no bug fixes since <year>.",
    advice: "Plan the upgrade to a newer major version (pg_upgrade, or your provider's).",
  },
  // What holdfast does there.
  "reads-and-writes": {
    level: "note",
    says: "Writes and reads go to <primary>. This sends reads to <replicas>:",
    commands: ['readPreference: "secondaryPreferred"'],
  },
  "alone": {
    level: "note",
    says: "Nothing can replace <server>: while it is down, calls are tried again, and then fail.",
  },
  "can-fail-over": {
    level: "note",
    says: "When <primary> dies, <replicas> can replace it. This lets holdfast do it:",
    commands: ['recovery: { failover: "automatic", synchronous: <count> }'],
  },
  "platform": {
    level: "note",
    says:
      "On <platform> the platform carries out failovers, and holdfast follows. This lets calls wait meanwhile:",
    commands: ["buffer: {}"],
  },
  "transaction-mode": {
    level: "note",
    says:
      "<server> is <pooler> in transaction mode, which needs no option. Session state (listen, advisory locks) needs db.reserve() and the server's own address.",
  },
  "session-mode": {
    level: "note",
    says:
      "<server> is <pooler> in session mode: each connection of a process holds one of the server's.",
  },
  "rds-proxy": {
    level: "note",
    says:
      "<server> is an RDS Proxy, which needs no option. It cannot cancel a statement that timed out: set statement_timeout for the role.",
  },
  "by-two-ways": {
    level: "note",
    says: "<pooled> is the pooler of <direct>. They make one endpoint:",
    commands: ["postgres({ url, directUrl })"],
  },
  "behind-pooler": {
    level: "note",
    says:
      "Connection limits and synchronous replication were not checked behind <servers>. Add the servers' own URLs for that.",
  },
  "sleeps": {
    level: "note",
    says: "<server> scales to zero: health checks do not wake it, and calls wait for it.",
  },
  "room": {
    level: "note",
    says: "<server> allows <most> connections: enough for <processes> with <pool> each (pool.max).",
  },
} as const;

/** Stable: scripts may go by it. */
export type FindingCode = keyof typeof ENTRIES;

/** The same, each as any other one. */
export const FINDINGS: Readonly<Record<FindingCode, Entry>> = ENTRIES;
