/**
 * The `store` and `sharing` options: checked, and completed with defaults.
 *
 * @module
 */

import type { Settings } from "../client/settings.ts";
import { CLUSTER_DEFAULTS, type ClusterRules } from "../model/cluster-rules.ts";
import type { Store } from "../ports/store.ts";
import type { StoreSettings } from "../sharing/state.ts";
import type { Inspector } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";

/** How processes share their health state through the `store`. */
export interface SharingOptions {
  /**
   * The timeout of a request to the store.
   * @default {500}
   * @range {1 to 2_147_483_647} ms
   */
  readonly timeoutMs?: number;
  /**
   * How long the first calls of a new isolate wait for the shared state; 0: not at all.
   * @default none: 100 ms, and up to `timeoutMs` in a call for the primary while another server may have that role
   * @range {0 to 10_000} ms
   */
  readonly coldWaitMs?: number;
  // The default is MongoDB's heartbeat. The store counts the processes of the last minute, so each has to sync
  // several times in it.
  /**
   * Time between two syncs with the store while all endpoints are healthy.
   * @default {10_000}
   * @range {100 to 20_000} ms
   */
  readonly quietSyncMs?: number;
  /**
   * Time between two syncs after an endpoint has failed or come back. It grows to `quietSyncMs` as an outage lasts.
   * @default {1_000}
   * @range {10 to 20_000} ms
   */
  readonly busySyncMs?: number;
  // The default is a fifth of a Durable Object's soft limit.
  /**
   * Target rate of syncs per second for all processes together.
   * @default {200}
   * @range {1 to 100_000} count
   */
  readonly syncsPerSecond?: number;
  /**
   * An endpoint's circuit opens everywhere when more than this share of the processes using it find it down.
   * @default {0.5}
   * @range {0 to 1} ratio
   */
  readonly quorumRatio?: number;
}

type Numbers = Required<Omit<SharingOptions, "coldWaitMs">> & Pick<SharingOptions, "coldWaitMs">;

/**
 * Reads the `store` and `sharing` options. The shared circuit breakers and slow start use the client's own
 * `circuit`, `outlier` and `rampMs`.
 */
export function readSharing(
  inspector: Inspector,
  given: Readonly<Record<string, unknown>>,
  { circuit, outlier, rampMs }: Pick<Settings, "circuit" | "outlier" | "rampMs">,
): StoreSettings {
  const { timeoutMs, coldWaitMs, ...numbers } = inspector.group<Numbers>(
    "sharing",
    given["sharing"],
    RULES.sharing,
  );
  const { quietSyncMs, busySyncMs } = numbers;
  if (busySyncMs > quietSyncMs) {
    inspector.refuse("sharing.busySyncMs", busySyncMs, `at most quietSyncMs (${quietSyncMs})`);
  }
  const rules: ClusterRules = {
    ...CLUSTER_DEFAULTS,
    // Reports that arrive less often have to count for longer.
    evidenceMs: Math.max(CLUSTER_DEFAULTS.evidenceMs, 3 * quietSyncMs),
    ...numbers,
    cooldownMs: circuit.cooldownMs,
    maxCooldownMs: circuit.maxCooldownMs,
    maxEjectedRatio: outlier.maxEjectedRatio,
    panicRatio: outlier.panicRatio,
    rampMs,
  };
  const { store } = given;
  if (store !== undefined && !isStore(store)) {
    inspector.refuse(
      "store",
      store,
      "a store, such as memoryStore(), redisStore(…) or durableObject(…)",
    );
  }
  return { store: store as Store | undefined, timeoutMs, coldWaitMs, rules };
}

function isStore(value: unknown): value is Store {
  if (typeof value !== "object" || value === null) return false;
  const store = value as Record<string, unknown>; // whatever it has, its own or its class's
  const can = (method: string): boolean => typeof store[method] === "function";
  if (typeof store["name"] !== "string" || !can("sync")) return false;
  const { consistency } = store;
  return consistency === "advisory" || (consistency === "strong" && can("claim") && can("command"));
}
