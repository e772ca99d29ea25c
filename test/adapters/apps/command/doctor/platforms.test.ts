/** Where a platform owns the configuration, the advice is in its terms. */

import { describe, expect, test } from "vitest";
import { findingsOf } from "../../../../../adapters/apps/command/doctor/checks/all.ts";
import type { DatabasePlatform } from "../../../../../adapters/apps/command/doctor/database-platform.ts";
import type { Inspection } from "../../../../../adapters/apps/command/doctor/facts.ts";
import { finding } from "../../../../../adapters/apps/command/doctor/finding.ts";
import {
  type TemplateName,
  TEMPLATES,
} from "../../../../../adapters/apps/command/doctor/findings/all.ts";
import { PLATFORM_OVERRIDES } from "../../../../../adapters/apps/command/doctor/findings/platforms.ts";
import { type Difference, NO_QUORUM, primary, replica, senders } from "./fixtures.ts";

const PLATFORMS: readonly DatabasePlatform[] = [
  { kind: "patroni", name: "Patroni", cluster: "shop" },
  { kind: "cloudNativePg", name: "CloudNativePG", cluster: "shop" },
  { kind: "hosted", name: "Amazon RDS", cluster: "" },
  { kind: "unnamed", name: "unknown", cluster: "" },
];

const found = (...seen: readonly Inspection[]) =>
  findingsOf(seen, [], { processes: undefined, pool: 10 }, Date.UTC(2026, 11, 24));

const placeholdersIn = (words: object): readonly string[] =>
  JSON.stringify(words).match(/<\w+>/g) ?? [];

describe.each(PLATFORMS)("doctor on $kind", (platform) => {
  const on = (difference: Difference = {}): Difference => ({
    ...difference,
    settings: { ...difference.settings, platform },
  });
  const replicas = [replica("db-b", on()), replica("db-c", on())];

  test("advises no failover options, grants or buffering, even for a role without privileges", () => {
    const lacking = on({ missingGrants: ["grant …"], settings: { hasPrimaryConninfo: false } });
    const findings = found(primary(lacking), ...replicas);
    expect(findings.map(({ code }) => code)).toEqual(["reads-and-writes", "platform", "room"]);
    expect(JSON.stringify(findings)).not.toContain("buffer");
  });

  test.each<readonly [string, Difference]>([
    ["asynchronous", { settings: { quorum: NO_QUORUM } }],
    ["asynchronous", { settings: { quorum: NO_QUORUM, senders: senders("b") } }],
    ["asynchronous", {
      settings: { synchronousCommit: { value: "off", source: "configuration file" } },
    }],
    ["read-only", { role: { refusesWrites: true } }],
    ...platform.kind === "hosted" ? [] : [["commits-wait", { settings: { senders: [] } }] as const],
  ])("reports %s without advising alter system", (code, difference) => {
    const findings = found(primary(on(difference)), ...replicas);
    expect(findings.map((one) => one.code)).toContain(code);
    expect(JSON.stringify(findings)).not.toContain("alter system");
  });

  test("the platform's templates use only placeholders that have values", () => {
    for (const [name, words] of Object.entries(PLATFORM_OVERRIDES[platform.kind])) {
      const known = [...placeholdersIn(TEMPLATES[name as TemplateName]), "<platform>", "<cluster>"];
      expect(known).toEqual(expect.arrayContaining([...placeholdersIn(words)]));
    }
  });
});

describe("doctor under Patroni", () => {
  const under = (cluster: string): Difference => ({
    settings: { platform: { kind: "patroni", name: "Patroni", cluster }, quorum: NO_QUORUM },
  });

  test("advises patronictl for a disconnected member and for a rejected login", () => {
    const { urlHost } = replica("db-c");
    const line = { user: "app", database: "shop", address: "10.0.0.9/32" };
    const failureFinding = finding("not-allowed", ["db-c"], {
      server: "db-c",
      reason: "no",
      ...line,
    });
    const cut = replica("db-b", { ...under("shop"), role: { receiving: false } });
    const findings = found(primary(under("shop")), cut, { urlHost, failureFinding });
    const advised = findings.filter(({ level, commands }) => level !== "note" && commands);
    expect(advised.map(({ code, commands }) => [code, commands?.at(-1)])).toEqual([
      ["not-allowed", "patronictl edit-config shop"],
      ["no-changes", "patronictl reinit shop MEMBER"],
      ["asynchronous", "patronictl edit-config shop --set synchronous_mode=true"],
    ]);
  });

  test("replaces a cluster name with shell metacharacters by a placeholder", () => {
    const commands = found(primary(under("a; b"))).flatMap((one) => one.commands ?? []);
    expect(commands).toEqual(["patronictl edit-config CLUSTER --set synchronous_mode=true"]);
  });

  test("unnamed-replicas is advice for a direct address, and a note for a forwarded address", () => {
    const levelOf = (isForwarded: boolean) =>
      found(primary({ ...under("shop"), isForwarded }))
        .find(({ code }) => code === "unnamed-replicas")?.level;
    expect([levelOf(false), levelOf(true)]).toEqual(["advice", "note"]);
  });
});
