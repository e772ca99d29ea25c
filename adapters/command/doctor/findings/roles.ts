/**
 * Findings about which server is which, and where each address leads.
 *
 * @module
 */

export const ROLES = {
  "no-primary": {
    level: "problem",
    says: "There is no primary here: every write fails. <servers> can only be read.",
    advice:
      "Give the URL of the primary as well. Only the primary tells whether replication is asynchronous.",
  },
  "writes-balanced": {
    level: "problem",
    says: "<server> leads to the primary and to replicas: a write that reaches a replica fails.",
    advice:
      "Add an address that leads only to the primary, here and as an endpoint: a port of the load balancer for that, or the servers' own addresses.",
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
  "balancer": {
    level: "advice",
    says: "<server> is a load balancer: it leads to <servers>.",
    advice:
      "Declare its endpoint read-only, so that it gets no writes when one of them is the primary:",
    commands: ['{ id: "replicas", role: "readOnly", connector: postgres(url) }'],
  },
  "forwarded": {
    level: "note",
    says:
      "<servers> led to one replica, through a proxy or a forwarded port. Declare a load balancer for replicas so:",
    commands: ['{ id: "replicas", role: "readOnly", connector: postgres(url) }'],
  },
  "unnamed-replicas": {
    level: "advice",
    says: "<server> has <count> that you did not name.",
    advice:
      "Name all of them here, and make endpoints of them: they can serve reads, and replace the primary.",
  },
  "unnamed-replicas/forwarded": {
    level: "note",
    says:
      "<server> has <count> that you did not name. If this address follows the primary, they are needed only for reads: add their load balancer's URL. If not, add each server's.",
  },
  "same-server": {
    level: "advice",
    says: "<servers> are one server.",
    advice: "Make one endpoint of it: two would count its load and its failures twice.",
  },
  "reads-and-writes": {
    level: "note",
    says: "Writes and reads go to <primary>. This sends reads to <replicas>:",
    commands: ['readPreference: "secondaryPreferred"'],
  },
} as const;
