/** A history as data: drawn from a seed, or read from the text that a failure prints. */

import type { Random } from "../../../../src/ports/runtime.ts";
import { seeded } from "../../../support/virtual.ts";
import { type StoreName, STORES } from "../invocations/stores.ts";
import { type ActionName, ACTIONS } from "./actions.ts";
import { Cluster } from "./cluster.ts";
import type { Server } from "./server.ts";

const STEPS = 7;
/** Little can happen to a single server. */
const SINGLE_SERVER_STEPS = 4;
/** The lengths of these two lists have no common divisor, so the seeds go through every pair. */
const SERVER_COUNTS = [3, 2, 3, 1, 2];
const DEPLOYMENTS = [
  { store: "redis", platform: "workers", isDistant: false },
  { store: "object", platform: "workers", isDistant: true },
  { store: "redis", platform: "processes", isDistant: false },
  { store: "kv", platform: "workers", isDistant: false },
  { store: "object", platform: "workers", isDistant: false },
  { store: "redis", platform: "processes", isDistant: true },
  { store: "deno-kv", platform: "processes", isDistant: false },
  { store: "object", platform: "workers", isDistant: true },
  { store: "object", platform: "workers", isDistant: false },
] as const;

const ANY_ACTION = Object.keys(ACTIONS) as ActionName[];
/** Every second history of several servers begins with a failover, after which the old primary returns. */
const OPENING: readonly (readonly ActionName[])[] = [
  ["crash", "stop", "freeze", "partition", "reject"],
  ["promote"],
  ["resume"],
];

export interface Step {
  readonly action: ActionName;
  readonly server: string;
  /** The next step follows before the clients have settled. If this one is a fault, calls begin during it. */
  readonly isBrief: boolean;
}

export interface History {
  readonly seed: number;
  readonly store: StoreName;
  /** To a distant store: 50 to 450 ms. */
  readonly roundTripMs: number | undefined;
  readonly platform: "workers" | "processes";
  readonly servers: number;
  readonly steps: readonly Step[];
}

export function drawHistory(seed: number): History {
  const random = seeded(seed);
  const servers = SERVER_COUNTS[seed % SERVER_COUNTS.length] ?? 2;
  const { isDistant, ...deployment } = DEPLOYMENTS[seed % DEPLOYMENTS.length] ?? DEPLOYMENTS[0];
  const cluster = new Cluster(servers, () => 0);
  const length = servers === 1 ? SINGLE_SERVER_STEPS : STEPS;
  const opening = servers > 1 && seed % 2 === 1 ? OPENING : [];
  const steps = Array.from({ length }, (_, index) => {
    const targets = index === 0 && opening.length > 0 ? [cluster.lastWritten] : cluster.servers;
    return drawStep(cluster, opening[index] ?? ANY_ACTION, targets, random);
  });
  const roundTripMs = isDistant ? 50 * (1 + Math.floor(random() * 9)) : undefined;
  return { seed, servers, steps, roundTripMs, ...deployment };
}

/** Applies the step to a cluster without clients, to know what can follow it. */
function drawStep(
  cluster: Cluster,
  actions: readonly ActionName[],
  targets: readonly Server[],
  random: Random,
): Step {
  // Weighted sampling: the earliest of exponentially distributed times.
  const { action, server } = actions.flatMap((name) =>
    targets.map((one) => ({
      action: name,
      server: one,
      at: -Math.log(random()) / ACTIONS[name].weight(one, cluster),
    }))
  ).reduce((first, one) => one.at < first.at ? one : first);
  ACTIONS[action].run?.(server, cluster);
  ACTIONS[action].end?.(server);
  if (action === "choose") cluster.choose(server, cluster.rivalOf(server) as Server);
  const preferred = action === "choose" ? server : cluster.lastWritten;
  const primary = preferred.isUp && preferred.isPrimary
    ? preferred
    : cluster.primaryBeside(preferred);
  if (primary !== undefined && cluster.barredFor(primary) === undefined) cluster.write(primary, 1);
  return { action, server: server.id, isBrief: random() < (server.isUp ? 0.2 : 0.4) };
}

/** For example `7 redis workers 2: crash db1 briefly, promote db2`; `redis@250` is 250 ms away. */
export function formatHistory(history: History): string {
  const { seed, store, roundTripMs, platform, servers, steps } = history;
  const distance = roundTripMs === undefined ? "" : `@${roundTripMs}`;
  const texts = steps.map(({ action, server, isBrief }) =>
    `${action} ${server}${isBrief ? " briefly" : ""}`
  );
  return `${seed} ${store}${distance} ${platform} ${servers}: ${texts.join(", ")}`;
}

/** Reads a seed, or the result of {@link formatHistory}. */
export function parseHistory(text: string): History {
  if (/^\d+$/.test(text)) return drawHistory(Number(text));
  const [, seed, name, distance, platform, servers, steps = ""] =
    /^(\d+) ([^\s@]+)(?:@(\d+))? (\w+) (\d):(.*)$/.exec(text) ?? [];
  const store = STORES.find((one) => one === name);
  if (store === undefined || (platform !== "workers" && platform !== "processes")) {
    throw new Error(`Not a history: ${text}`);
  }
  return {
    seed: Number(seed),
    store,
    roundTripMs: distance === undefined ? undefined : Number(distance),
    platform,
    servers: Number(servers),
    steps: steps.split(",").map(parseStep),
  };
}

function parseStep(text: string): Step {
  const [, action = "", server = "", briefly] = /^(\w+) (db\d)( briefly)?$/.exec(text.trim()) ?? [];
  if (!Object.hasOwn(ACTIONS, action)) throw new Error(`Not a step: ${text}`);
  return { action: action as ActionName, server, isBrief: briefly !== undefined };
}
