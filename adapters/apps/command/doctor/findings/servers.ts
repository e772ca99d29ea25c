/**
 * Findings about one server or its pooler: connection limits, speed, version.
 *
 * @module
 */

export const SERVERS = {
  "statement-mode": {
    level: "problem",
    says: "The pooler at <server> is in statement mode: every transaction fails.",
    advice: "Change this in its configuration, and reload it:",
    commands: ["pool_mode = transaction"],
  },
  "too-many-connections": {
    level: "problem",
    says:
      "<processes> processes with <pool> connections each need <wanted> connections, but <server> allows <most>.",
    advice: "Lower the pool size:",
    commands: ["pool: { max: <fits> }"],
  },
  "too-many-processes": {
    level: "problem",
    says: "<processes> processes need at least one connection each, but <server> allows <most>.",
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
  "slow-start": {
    level: "advice",
    says:
      "<server> took <time> for the first connection, and <next> for the second: it was suspended or starting.",
    advice: "If the database scales to zero, set these options, so that it has time to wake up:",
    commands: [
      "postgres({ url, scalesToZero: true })",
      "execution: { timeout: { connectionMs: 15_000 } }",
    ],
  },
  "far-away": {
    level: "advice",
    says: "<server> is far from here: a round trip takes <time>.",
    advice:
      "Run doctor where the application runs. If the round trip is as slow there, move the application and the database into one region.",
  },
  "old-version": {
    level: "advice",
    says: "<server> runs PostgreSQL <version>, which has had no bug fixes since <year>.",
    advice: "Plan the upgrade to a newer major version (pg_upgrade, or your provider's).",
  },
  "transaction-mode": {
    level: "note",
    says:
      "<server> is <pooler> in transaction mode, which needs no option. Session state (listen, advisory locks) needs db.reserve() and the server's own address.",
  },
  "session-mode": {
    level: "note",
    says:
      "<server> is <pooler> in session mode: each client connection holds one server connection.",
  },
  "rds-proxy": {
    level: "note",
    says:
      "<server> is an RDS Proxy, which needs no option. It cannot cancel a statement that timed out: set statement_timeout for the role.",
  },
  "by-two-ways": {
    level: "note",
    says: "<pooled> is the pooler of <direct>. Configure both as one endpoint:",
    commands: ["postgres({ url, directUrl })"],
  },
  "behind-pooler": {
    level: "note",
    says:
      "Connection limits were not checked behind <servers>. Add the servers' own URLs for that.",
  },
  "sleeps": {
    level: "note",
    says: "<server> scales to zero: health checks do not wake it, and calls wait for it.",
  },
  "room": {
    level: "note",
    says: "<server> allows <most> connections: enough for <processes> with <pool> each (pool.max).",
  },
  "unchecked": {
    level: "note",
    says: "Not checked: the database URL in <names>.",
    advice:
      "A second primary shows only if all servers of a cluster are checked together. Leave out the variables of other databases:",
    commands: ["npx holdfast doctor <args>"],
  },
  "unchecked/overridden": {
    level: "note",
    says: "Not checked: <name> of .dev.vars, because the environment or a .env file sets it too.",
    advice: "To check it, give it another name as well, and pass that name.",
  },
  "unchecked/mysql": {
    level: "note",
    says: "Not checked: the MySQL URL in <names>. doctor checks only PostgreSQL.",
  },
} as const;
