/** What is decided on the facts alone: for servers that are far, old, late or on somebody's platform. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { findingsOf } from "../../../adapters/command/doctor/checks/all.ts";
import type { Seen } from "../../../adapters/command/doctor/facts.ts";
import { finding } from "../../../adapters/command/doctor/finding.ts";
import { reportOf } from "../../../adapters/command/doctor/report.ts";
import { ROOT } from "../../../scripts/step.ts";
import { type Difference, primary, replica } from "./case.ts";

const NOW = Date.UTC(2026, 11, 24);
const APPLICATION = { processes: undefined, pool: 10 };
const PAPER = { width: Infinity, height: Infinity, hasColours: false };

/** Problems and advice. */
function openIn(...seen: readonly Seen[]): readonly string[] {
  return findingsOf(seen, [], APPLICATION, NOW)
    .filter(({ level }) => level !== "note").map(({ code }) => code);
}

const [b, c] = [replica("db-b"), replica("db-c")];

describe("doctor's checks", () => {
  test("find nothing where all is well", () => {
    expect(openIn(primary(), b, c)).toEqual([]);
  });

  test.each<readonly [string, Difference]>([
    ["far-away", { roundTripMs: 84 }],
    ["old-version", { settings: { version: "14.20", versionNumber: 140_020 } }],
    ["clear-text", { encryption: { isOn: false, checked: "could", expiresAt: undefined } }],
    ["unverified", { encryption: { isOn: true, checked: "could", expiresAt: undefined } }],
    ["unverified-authority", {
      encryption: { isOn: true, checked: "untrusted", expiresAt: undefined },
    }],
    ["certificate-ends", {
      encryption: { isOn: true, checked: "yes", expiresAt: NOW + 5 * 86_400_000 },
    }],
    ["slow-start", { firstMs: 6_200, nextMs: 9 }],
    ["nearly-full", { vitals: { connectionsUsed: 190, connectionsMax: 197 } }],
    ["commits-wait", { view: { standbys: [], synchronousNames: ["b"] } }],
    ["same-name", { view: { standbys: ["walreceiver", "walreceiver"], synchronousNames: ["*"] } }],
  ])("find %s", (code, difference) => {
    expect(openIn(primary(difference), b, c)).toEqual([code]);
  });

  test.each<readonly [string, Difference]>([
    ["late", { vitals: { lagMs: 5_000 } }],
    ["late-on-purpose", { vitals: { lagMs: 3_600_000 }, settings: { applyDelay: "1h" } }],
    ["old-timeline", { role: { timeline: 2, receiving: false } }],
    ["other-database", { role: { system: "8" } }],
    ["other-name", { settings: { database: "shop_test" } }],
  ])("find %s in a replica", (code, difference) => {
    expect(openIn(primary({ role: { followers: 1 } }), b, replica("db-c", difference)))
      .toEqual([code]);
  });

  test("say of an RDS Proxy that it cancels nothing, and not that it loses session state", () => {
    const proxy = primary({ pooler: "transaction" }, "shop.proxy-abc.eu-west-1.rds.amazonaws.com");
    const codes = findingsOf([proxy], [], APPLICATION, NOW).map(({ code }) => code);
    expect(codes).toContain("rds-proxy");
    expect(codes).not.toContain("transaction-mode");
  });

  test("judge no version of who only speaks like PostgreSQL", () => {
    expect(openIn(primary({ settings: { version: "1.2", versionNumber: 0 } }), b, c)).toEqual([]);
  });

  test("leave a server without TLS alone where that was asked for", () => {
    const encryption = { isOn: false, checked: "none", expiresAt: undefined } as const;
    expect(openIn(primary({ encryption }), b, c)).toEqual([]);
  });

  test("blame nobody for what a server may be that could not be asked", () => {
    const { place } = b;
    const silent = {
      place,
      trouble: finding("silent", [place.name], { server: "db-b", time: "9 s" }),
    };
    expect(openIn(silent, c)).toEqual(["silent"]);
    expect(openIn(primary(), silent, c)).toEqual(["silent"]);
  });

  test("leave a failover to the platform that carries it out", () => {
    const settings = { platform: "Amazon RDS", canFollow: false };
    const seen = [primary({ settings, view: { synchronous: 0 } }), replica("db-b", { settings })];
    expect(openIn(...seen)).toEqual([]);
    expect(findingsOf(seen, [], APPLICATION, NOW).map(({ code }) => code)).toContain("platform");
  });

  test("docs/command.md shows what it prints", () => {
    const seen = [
      primary({ view: { synchronous: 0 } }),
      b,
      replica("db-c", {
        settings: { isPaused: true },
        vitals: { lagMs: 42_000, connectionsUsed: 3, connectionsMax: 197 },
      }),
    ];
    const report = reportOf(seen, findingsOf(seen, [], APPLICATION, NOW), PAPER);
    expect(Math.max(...report.split("\n").map(({ length }) => length))).toBeLessThanOrEqual(80);
    expect(readFileSync(join(ROOT, "docs/command.md"), "utf8")).toContain(`\n\n${report}\n\`\`\``);
  });
});
