/**
 * Overrides of the templates for platforms that own the servers' configuration. The default advice does not apply
 * there: a platform rejects or overwrites `ALTER SYSTEM`, and rebuilds replicas itself.
 *
 * An override may use `<platform>`, `<cluster>`, and the placeholders of the template that it overrides.
 *
 * @module
 */

import type { DatabasePlatform } from "../database-platform.ts";
import type { FindingTemplate, TemplateName } from "./all.ts";

type TemplateOverrides = Readonly<Partial<Record<TemplateName, Partial<FindingTemplate>>>>;

/** An override that replaces the advice and removes the commands. */
const adviceOnly = (advice: string): Partial<FindingTemplate> => ({ advice, commands: undefined });

const EDIT = "patronictl edit-config <cluster>";
const LIST = "patronictl list <cluster>";
const REINIT = "patronictl reinit <cluster> MEMBER";

const PATRONI_SYNCHRONOUS = {
  advice:
    "Turn on Patroni's synchronous_mode, which adds a round trip to each commit. While no replica is available, commits are asynchronous:",
  commands: [`${EDIT} --set synchronous_mode=true`],
};
const PATRONI_CERTIFICATE = {
  advice: "Replace the certificate (postgresql.parameters.ssl_cert_file), and let Patroni reload:",
  commands: ["patronictl reload <cluster>"],
};

const PATRONI: TemplateOverrides = {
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
      "Turn TLS on in Patroni (postgresql.parameters.ssl, and a certificate). Only in a trusted network, turn it off in the URL, replacing any existing sslmode:",
  },
  "certificate-expired": PATRONI_CERTIFICATE,
  "certificate-ends": PATRONI_CERTIFICATE,
  "two-primaries": {
    advice:
      "The first command shows the leader. Save the data that only the other server has, and let Patroni rebuild it as a replica:",
    commands: [LIST, REINIT],
  },
  "read-only": {
    advice:
      "If that is no longer wanted, change Patroni's postgresql.parameters, and remove any such line from the server's postgresql.auto.conf:",
    commands: [`${EDIT} --pg default_transaction_read_only=off`],
  },
  "old-timeline": {
    advice:
      "holdfast sends no reads to this replica. Look up the member's name, and let Patroni rebuild it:",
    commands: [LIST, REINIT],
  },
  "no-changes": {
    advice:
      "Check the replica's log for the cause. If it cannot catch up, look up its name, and let Patroni rebuild it:",
    commands: [LIST, REINIT],
  },
  "commits-wait": {
    advice: "Restore the missing replicas, or let Patroni continue without them:",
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
const KUBERNETES_CERTIFICATE = adviceOnly(
  "Renew the secret that the Cluster resource names in spec.certificates.",
);
const DESTROY = ["kubectl cnpg status <cluster>", "kubectl cnpg destroy <cluster> INSTANCE"];

const CLOUDNATIVEPG: TemplateOverrides = {
  "not-allowed": {
    advice: "Add a line like this to spec.postgresql.pg_hba in the Cluster resource:",
    commands: ["hostssl <database> <user> <address> scram-sha-256"],
  },
  "certificate-expired": KUBERNETES_CERTIFICATE,
  "certificate-ends": KUBERNETES_CERTIFICATE,
  "two-primaries": {
    advice:
      "The first command shows the primary. Save the data that only the other server has, then delete it with its data: the operator creates a new replica.",
    commands: DESTROY,
  },
  "read-only": {
    advice:
      "If that is no longer wanted, in the Cluster resource, under spec.postgresql.parameters:",
    commands: ['default_transaction_read_only: "off"'],
  },
  "old-timeline": {
    advice:
      "holdfast sends no reads to this replica. Look up the instance, and delete it with its data: the operator creates a new replica.",
    commands: DESTROY,
  },
  "no-changes": {
    advice: "Check the replica's log for the cause. This shows the state of all instances:",
    commands: ["kubectl cnpg status <cluster>"],
  },
  "commits-wait": {
    advice:
      "Restore the missing replicas, or let commits continue without them. In the Cluster resource, under spec.postgresql.synchronous:",
    commands: ["dataDurability: preferred"],
  },
  "asynchronous": KUBERNETES_SYNCHRONOUS,
  "asynchronous/one-replica": KUBERNETES_SYNCHRONOUS,
  "asynchronous/server-setting": {
    advice: "Change it in the Cluster resource, under spec.postgresql.parameters:",
    commands: ['synchronous_commit: "on"'],
  },
};

/**
 * At a cloud provider, asynchronous replication is reported only as a note. The provider may also replicate
 * synchronously at the storage level, which no query reveals (RDS Multi-AZ, Cloud SQL).
 */
const HOSTED_SYNCHRONOUS = {
  level: "note",
  says:
    "The replicas of <server> are asynchronous: a promoted replica may lack the latest commits. To prevent that, use the high availability option of <platform>, whose standby may be invisible to doctor.",
  advice: undefined,
  commands: undefined,
} as const;
const HOSTED_CERTIFICATE = adviceOnly(
  "Rotate the server's certificate in the settings of <platform>.",
);

const HOSTED: TemplateOverrides = {
  "not-allowed": adviceOnly("Allow this machine's address in the network settings of <platform>."),
  "certificate-expired": HOSTED_CERTIFICATE,
  "certificate-ends": HOSTED_CERTIFICATE,
  "two-primaries": adviceOnly(
    "holdfast uses <server>. Save the data that only <stale> has, and replace it with a new replica on <platform>.",
  ),
  "read-only": adviceOnly(
    "Providers set that when the disk is full. Check the storage, and that parameter, in the settings of <platform>.",
  ),
  "old-timeline": adviceOnly(
    "holdfast sends no reads to this replica. Replace it with a new replica on <platform>.",
  ),
  "paused": { advice: "Resume the replay, with the tools of <platform> or as its administrator:" },
  "asynchronous": HOSTED_SYNCHRONOUS,
  "asynchronous/one-replica": HOSTED_SYNCHRONOUS,
  "asynchronous/server-setting": adviceOnly(
    "Set that parameter to on in the settings of <platform>.",
  ),
};

const IN_FILE = "in the server's configuration (allow_alter_system is off), and reload it:";

const UNNAMED: TemplateOverrides = {
  "read-only": {
    advice: `If that is no longer wanted, set this ${IN_FILE}`,
    commands: ["default_transaction_read_only = off"],
  },
  "commits-wait": {
    advice: `Restore the missing replicas. Until then, set this ${IN_FILE}`,
    commands: ["synchronous_standby_names = '<streaming>'"],
  },
  "asynchronous": {
    advice: `Synchronous replication adds a round trip to each commit. Set this ${IN_FILE}`,
    commands: ["synchronous_standby_names = '<names>'"],
  },
  "asynchronous/one-replica": {
    advice:
      `Synchronous replication needs two streaming replicas: with one, commits hang while it is down. Once there are two, set this ${IN_FILE}`,
    commands: ["synchronous_standby_names = 'ANY 1 (*)'"],
  },
  "asynchronous/server-setting": {
    advice: `Set this ${IN_FILE}`,
    commands: ["synchronous_commit = on"],
  },
  "platform": {
    says:
      "allow_alter_system is off, so holdfast cannot perform a failover. After a failover by another tool it finds the new primary, and calls wait meanwhile.",
  },
};

export const PLATFORM_OVERRIDES: Readonly<Record<DatabasePlatform["kind"], TemplateOverrides>> = {
  patroni: PATRONI,
  cloudNativePg: CLOUDNATIVEPG,
  hosted: HOSTED,
  unnamed: UNNAMED,
};
