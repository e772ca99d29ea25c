/**
 * What can be said of `npm run test:latest` and the peer ranges without asking the registry.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { newestDrizzle1, ON_DRIZZLE_1, PROGRAMS } from "./packages.ts";

function peersOf(folder: string): Readonly<Record<string, string>> {
  const text = readFileSync(join(ROOT, folder, "package.json"), "utf8");
  return (JSON.parse(text) as { peerDependencies: Record<string, string> }).peerDependencies; // npm's format
}

const PEERS = peersOf(".");

test("every peer dependency has a test program", () => {
  const tried = Object.values(PROGRAMS).flat();
  expect(Object.keys(PEERS).filter((name) => !tried.includes(name))).toEqual([]);
});

test("every program is run", () => {
  const named = new Set([...Object.keys(PROGRAMS), ...ON_DRIZZLE_1, "database.ts", "routes.ts"]);
  expect(new Set(readdirSync(join(import.meta.dirname, "programs")))).toEqual(named);
});

// npm fails with ERESOLVE if an installed package is outside the range of an optional peer. Only "*" includes prereleases.
test("no version of a peer dependency blocks an install", () => {
  expect(new Set(Object.values(PEERS))).toEqual(new Set(["*"]));
});

test("newestDrizzle1() picks a release and ignores per-commit builds", () => {
  const early = ["0.45.4", "1.0.0-rc.10", "1.0.0-beta.24", "1.0.0-rc.6", "1.0.0-rc.11-ab785fc"];
  expect(newestDrizzle1(early)).toBe("1.0.0-rc.10");
  expect(newestDrizzle1(["1.0.0", ...early])).toBe("1.0.0");
  expect(newestDrizzle1(["0.45.4"])).toBeUndefined();
});
