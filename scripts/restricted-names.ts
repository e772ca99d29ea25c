/**
 * The globals and properties that parts of the core may not use, which the linter enforces (`oxlint.config.ts`).
 */

type Property = { object?: string; property: string; allowObjects?: string[]; message: string };

const CLOCK = "Time is an argument, timers come from ports.Clock (src/README.md, laws 2 and 3).";
const CHANCE = "Chance comes from ports.Random (src/README.md, law 2).";
const RUNTIME = "Only adapters touch a runtime (src/README.md, law 3).";
export const AWAITS =
  "What lies under rules/ is pure: no promise, no timer (src/README.md, law 3).";

export const AMBIENT: readonly (readonly [string, string])[] = [
  ["Date", CLOCK],
  ["performance", CLOCK],
  ["setTimeout", CLOCK],
  ["setInterval", CLOCK],
  ["setImmediate", CLOCK],
  ["clearTimeout", CLOCK],
  ["clearInterval", CLOCK],
  ["crypto", CHANCE],
  ["queueMicrotask", RUNTIME],
  ["process", RUNTIME],
  ["Buffer", RUNTIME],
  ["Deno", RUNTIME],
  ["Bun", RUNTIME],
  ["globalThis", RUNTIME],
  ["self", RUNTIME],
  ["window", RUNTIME],
  ["global", RUNTIME],
  ["navigator", RUNTIME],
  ["fetch", RUNTIME],
];

export const AMBIENT_PROPERTIES: readonly Property[] = [
  { object: "Math", property: "random", message: CHANCE },
  { object: "AbortSignal", property: "timeout", message: CLOCK },
];

/** The states from which a server's description is derived. */
export const SERVER_STATES: readonly Property[] = [
  "circuit",
  "downSince",
  "ejectedUntil",
  "health",
  "healthSince",
  "mayBeOutdated",
  "ramp",
  "refusesWritesSince",
  "scalesToZero",
  "stalledSince",
  "stoppedUntil",
  "suspicion",
].map((property) => ({
  property,
  allowObjects: ["settings", "sharedState"],
  message: "Read describeServer() of health/server-description.ts (src/README.md).",
}));
