/**
 * Findings about the servers' roles, and the servers behind each address.
 *
 * @module
 */

import { REWIND } from "./replication.ts";

export const ROLES = {
  "no-primary": {
    level: "problem",
    says: "No URL leads to a primary: every write fails. <servers> can only be read.",
    advice:
      "Pass the primary's URL as well. Only the primary reports whether replication is asynchronous.",
  },
  "writes-balanced": {
    level: "problem",
    says: "<server> leads to the primary and to replicas: a write that reaches a replica fails.",
    advice:
      "Add an address that leads only to the primary, here and as an endpoint: a port of the load balancer for that, or the servers' own addresses.",
  },
  "two-primaries": {
    level: "problem",
    says:
      "<stale> and <server> are both primaries: each accepts writes that the other lacks (split brain).",
    advice:
      "holdfast uses <server>. Save the data that only <stale> has, stop it, and rejoin it as a replica. If pg_rewind fails, it needs a new base backup (pg_basebackup -R):",
    commands: REWIND as typeof REWIND,
  },
  "two-primaries/undecided": {
    level: "problem",
    says:
      "<stale> and <server> are both primaries, and nothing shows which is the right one (split brain).",
    advice:
      "New clients refuse writes, unless an operator or their store has chosen one, which holdfast status shows. Compare their data, and stop the wrong server.",
  },
  "other-database": {
    level: "problem",
    says: "<server> is not a replica of <other>: it belongs to another cluster.",
    advice: "Correct its address. holdfast sends nothing there.",
  },
  "other-name": {
    level: "problem",
    says: "<server> leads to the database <name>, and <other> to <otherName>.",
    advice:
      "Correct the name at the end of the URL: once holdfast has compared them, it uses only one. Each database needs its own client.",
  },
  "read-only": {
    level: "problem",
    says: "The primary <server> refuses every write: default_transaction_read_only is on.",
    advice:
      "Its disk was full, or a switchover was interrupted. Once the cause is fixed, as a superuser:",
    commands: ["alter system reset default_transaction_read_only;", "select pg_reload_conf();"],
  },
  "balancer": {
    level: "advice",
    says: "<server> is a load balancer: it leads to <servers>.",
    advice:
      "Declare its endpoint read-only, so that it receives no writes even when it leads to the primary:",
    commands: ['{ id: "replicas", role: "readOnly", connector: postgres(url) }'],
  },
  "forwarded": {
    level: "note",
    says:
      "<servers> led to one replica, through a proxy or a forwarded port. If that is a load balancer for replicas, declare it read-only:",
    commands: ['{ id: "replicas", role: "readOnly", connector: postgres(url) }'],
  },
  "unnamed-replicas": {
    level: "advice",
    says: "<server> has <count> that no URL leads to.",
    advice:
      "Pass every replica's URL, and configure each as an endpoint: replicas can serve reads, and replace the primary.",
  },
  "unnamed-replicas/forwarded": {
    level: "note",
    says:
      "<server> has <count> that no URL leads to. If this address follows the primary, replicas are needed only for reads: add their load balancer's URL. If not, add each server's.",
  },
  "same-server": {
    level: "advice",
    says: "<servers> are one server.",
    advice:
      "Configure only one endpoint for it: two endpoints would count its load and its failures twice.",
  },
  "reads-and-writes": {
    level: "note",
    says: "Writes and reads go to <primary>. This sends reads to <replicas>:",
    commands: ['readPreference: "secondaryPreferred"'],
  },
} as const;
