/**
 * What is said instead where a platform owns the servers' configuration. It refuses `alter system`, or writes its own
 * values over the change, and it rebuilds replicas itself.
 *
 * Besides the names of the entry that is replaced, `<platform>` and `<cluster>` are filled in.
 *
 * @module
 */

import type { Platform } from "../facts.ts";
import type { Entry, EntryName } from "./all.ts";

type Changes = Readonly<Partial<Record<EntryName, Partial<Entry>>>>;

/** An advice without the commands of the entry. */
const only = (advice: string): Partial<Entry> => ({ advice, commands: undefined });

const EDIT = "patronictl edit-config <cluster>";
const LIST = "patronictl list <cluster>";
const REINIT = "patronictl reinit <cluster> MEMBER";

const PATRONI_SYNCHRONOUS = {
  advice:
    "Turn on Patroni's synchronous_mode, which adds a round trip to each commit. While no replica is there, commits go on without one:",
  commands: [`${EDIT} --set synchronous_mode=true`],
};
const PATRONI_CERTIFICATE = {
  advice: "Replace the certificate (postgresql.parameters.ssl_cert_file), and let Patroni reload:",
  commands: ["patronictl reload <cluster>"],
};

const PATRONI: Changes = {
  "refused": {
    advice: "Start Patroni on that machine, or correct the port. This shows the members:",
    commands: [LIST],
  },
  "not-allowed": {
    advice:
      "Add a line like the first one to Patroni's postgresql.pg_hba, unless the member's own file has that list:",
    commands: ["hostssl <database> <user> <address> scram-sha-256", EDIT],
  },
  "no-tls": {
    advice:
      "Turn TLS on in Patroni (postgresql.parameters.ssl, and a certificate). Only in a trusted network, turn it off in the URL, in place of any sslmode it has:",
  },
  "certificate-expired": PATRONI_CERTIFICATE,
  "certificate-ends": PATRONI_CERTIFICATE,
  "two-primaries": {
    advice:
      "The first command shows the leader. Save what only the other one has, and let Patroni rebuild it as a replica:",
    commands: [LIST, REINIT],
  },
  "read-only": {
    advice:
      "If that is no longer wanted, change Patroni's postgresql.parameters, and remove any such line from the server's postgresql.auto.conf:",
    commands: [`${EDIT} --pg default_transaction_read_only=off`],
  },
  "old-timeline": {
    advice: "holdfast reads nothing there. Look up the member's name, and let Patroni rebuild it:",
    commands: [LIST, REINIT],
  },
  "no-changes": {
    advice:
      "Its log says why. If it cannot catch up, look up its name, and let Patroni rebuild it:",
    commands: [LIST, REINIT],
  },
  "commits-wait": {
    advice: "Bring the missing ones back, or let Patroni go on without them:",
    commands: [`${EDIT} \\`, "  --set synchronous_mode=true --set synchronous_mode_strict=false"],
  },
  "asynchronous": PATRONI_SYNCHRONOUS,
  "asynchronous/one-replica": PATRONI_SYNCHRONOUS,
  "asynchronous/server-setting": {
    advice: "Change it in Patroni's postgresql.parameters, which adds a round trip to each commit:",
    commands: [`${EDIT} --pg synchronous_commit=on`],
  },
};

const KUBERNETES_SYNCHRONOUS = {
  advice:
    "Turn on synchronous replication, which adds a round trip to each commit. In the Cluster resource, under spec.postgresql:",
  commands: ["synchronous: { method: any, number: 1, dataDurability: preferred }"],
};
const KUBERNETES_CERTIFICATE = only(
  "Renew the secret that the Cluster resource names in spec.certificates.",
);
const DESTROY = ["kubectl cnpg status <cluster>", "kubectl cnpg destroy <cluster> INSTANCE"];

const CLOUDNATIVEPG: Changes = {
  "not-allowed": {
    advice: "Add a line like this to spec.postgresql.pg_hba in the Cluster resource:",
    commands: ["hostssl <database> <user> <address> scram-sha-256"],
  },
  "certificate-expired": KUBERNETES_CERTIFICATE,
  "certificate-ends": KUBERNETES_CERTIFICATE,
  "two-primaries": {
    advice:
      "The first command shows the primary. Save what only the other one has, then delete it with its data: the operator makes a new replica.",
    commands: DESTROY,
  },
  "read-only": {
    advice:
      "If that is no longer wanted, in the Cluster resource, under spec.postgresql.parameters:",
    commands: ['default_transaction_read_only: "off"'],
  },
  "old-timeline": {
    advice:
      "holdfast reads nothing there. Look up the instance, and delete it with its data: the operator makes a new replica.",
    commands: DESTROY,
  },
  "no-changes": {
    advice: "Its log says why. This shows the state of all instances:",
    commands: ["kubectl cnpg status <cluster>"],
  },
  "commits-wait": {
    advice:
      "Bring the missing ones back, or let commits go on without them. In the Cluster resource, under spec.postgresql.synchronous:",
    commands: ["dataDurability: preferred"],
  },
  "asynchronous": KUBERNETES_SYNCHRONOUS,
  "asynchronous/one-replica": KUBERNETES_SYNCHRONOUS,
  "asynchronous/server-setting": {
    advice: "Change it in the Cluster resource, under spec.postgresql.parameters:",
    commands: ['synchronous_commit: "on"'],
  },
};

/** A provider's standby may be fed by the storage, which no query shows (RDS Multi-AZ, Cloud SQL). */
const HOSTED_SYNCHRONOUS = {
  level: "note",
  says:
    "The replicas of <server> are asynchronous: one that is promoted lacks the last commits. Against that, use the high availability of <platform>, whose standby may not show here.",
  advice: undefined,
  commands: undefined,
} as const;
const HOSTED_CERTIFICATE = only("Rotate the server's certificate in the settings of <platform>.");

const HOSTED: Changes = {
  "not-allowed": only("Allow this machine's address in the network settings of <platform>."),
  "certificate-expired": HOSTED_CERTIFICATE,
  "certificate-ends": HOSTED_CERTIFICATE,
  "two-primaries": only(
    "holdfast uses <server>. Save what only <stale> has, and replace it with a new replica on <platform>.",
  ),
  "read-only": only(
    "Providers set that when the disk is full. Check the storage, and that parameter, in the settings of <platform>.",
  ),
  "old-timeline": only(
    "holdfast reads nothing there. Replace it with a new replica on <platform>.",
  ),
  "paused": { advice: "Resume the replay, with the tools of <platform> or as its administrator:" },
  "asynchronous": HOSTED_SYNCHRONOUS,
  "asynchronous/one-replica": HOSTED_SYNCHRONOUS,
  "asynchronous/server-setting": only("Set that parameter to on in the settings of <platform>."),
};

const IN_FILE = "in the server's configuration (allow_alter_system is off), and reload it:";

const UNNAMED: Changes = {
  "read-only": {
    advice: `If that is no longer wanted, set this ${IN_FILE}`,
    commands: ["default_transaction_read_only = off"],
  },
  "commits-wait": {
    advice: `Bring the missing ones back. Until then, set this ${IN_FILE}`,
    commands: ["synchronous_standby_names = '<streaming>'"],
  },
  "asynchronous": {
    advice: `Synchronous replication adds a round trip to each commit. Set this ${IN_FILE}`,
    commands: ["synchronous_standby_names = '<names>'"],
  },
  "asynchronous/one-replica": {
    advice:
      `Synchronous replication takes two streaming replicas: with one, commits hang while it is down. Once there are two, set this ${IN_FILE}`,
    commands: ["synchronous_standby_names = 'ANY 1 (*)'"],
  },
  "asynchronous/server-setting": {
    advice: `Set this ${IN_FILE}`,
    commands: ["synchronous_commit = on"],
  },
  "platform": {
    says:
      "allow_alter_system is off, so holdfast cannot carry out a failover. It follows one that other tools carry out, and calls wait meanwhile.",
  },
};

export const ON_PLATFORM: Readonly<Record<Platform["kind"], Changes>> = {
  patroni: PATRONI,
  cloudNativePg: CLOUDNATIVEPG,
  hosted: HOSTED,
  unnamed: UNNAMED,
};
