/** A history as data: drawn from a seed, or read from the text that a failure prints. */

import type { Random } from "../../../../src/ports/runtime.ts";
import { seeded } from "../../../support/virtual.ts";
import { type StoreName, STORES } from "../invocations/stores.ts";
import { type ActionName, ACTIONS } from "./actions.ts";
import { Cluster } from "./cluster.ts";

const STEPS = 8;
/** Workers KV is left out, because it may be a minute old. */
const DEPLOYMENTS = [
  { store: "object", platform: "workers" },
  { store: "redis", platform: "processes" },
  { store: "object", platform: "workers" },
  { store: "redis", platform: "workers" },
  { store: "deno-kv", platform: "processes" },
] as const;

export interface Step {
  readonly action: ActionName;
  readonly server: string;
  /** The next step follows before the clients have settled, and without a comparison. */
  readonly isBrief: boolean;
}

export interface History {
  readonly seed: number;
  readonly store: StoreName;
  readonly platform: "workers" | "processes";
  readonly servers: number;
  readonly steps: readonly Step[];
}

export function drawHistory(seed: number): History {
  const random = seeded(seed);
  const servers = 2 + seed % 2;
  const cluster = new Cluster(servers, () => 0);
  const steps = Array.from({ length: STEPS }, () => drawStep(cluster, random));
  return { seed, servers, steps, ...DEPLOYMENTS[seed % DEPLOYMENTS.length] ?? DEPLOYMENTS[0] };
}

/** Applies the step to a cluster without clients, to know what can follow it. */
function drawStep(cluster: Cluster, random: Random): Step {
  // Weighted sampling: the earliest of exponentially distributed times.
  const { action, server } = (Object.keys(ACTIONS) as ActionName[]).flatMap((name) =>
    cluster.servers.map((one) => ({
      action: name,
      server: one,
      at: -Math.log(random()) / ACTIONS[name].weight(one, cluster),
    }))
  ).reduce((first, one) => one.at < first.at ? one : first);
  ACTIONS[action].run?.(server, cluster);
  const preferred = action === "choose" ? server : cluster.lastWritten;
  const primary = preferred.isUp && preferred.isPrimary
    ? preferred
    : cluster.primaryBeside(preferred);
  if (primary !== undefined) cluster.write(primary, 1);
  return { action, server: server.id, isBrief: random() < 0.2 };
}

/** For example `7 redis workers 2: crash db1 briefly, promote db2`. */
export function formatHistory({ seed, store, platform, servers, steps }: History): string {
  const texts = steps.map(({ action, server, isBrief }) =>
    `${action} ${server}${isBrief ? " briefly" : ""}`
  );
  return `${seed} ${store} ${platform} ${servers}: ${texts.join(", ")}`;
}

/** Reads a seed, or the result of {@link formatHistory}. */
export function parseHistory(text: string): History {
  if (/^\d+$/.test(text)) return drawHistory(Number(text));
  const [, seed, name, platform, servers, steps = ""] =
    /^(\d+) (\S+) (\w+) (\d):(.*)$/.exec(text) ?? [];
  const store = STORES.find((one) => one === name);
  if (store === undefined || (platform !== "workers" && platform !== "processes")) {
    throw new Error(`Not a history: ${text}`);
  }
  return {
    seed: Number(seed),
    store,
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
