/**
 * Resolves the options of a client into its settings: checked, completed with defaults, normalised.
 *
 * @module
 */

import type { CircuitOptions } from "../health/rules/circuit-breaker.ts";
import { STRATEGY_NAMES, strategyFor } from "../routing/balance/mod.ts";
import type { Strategy } from "../routing/balance/strategy.ts";
import { OUTLIER_DEFAULTS } from "../health/rules/outlier-detection.ts";
import type { ConfiguredEndpoint, Settings } from "../client/settings.ts";
import { CLUSTER_DEFAULTS } from "../model/cluster-rules.ts";
import { type QueryLogOptions, withQueryLog } from "../observability/query-log.ts";
import type { ClientTracer } from "../observability/state.ts";
import type { Tracer } from "../ports/trace.ts";
import type { Observer } from "../ports/observer.ts";
import { BUDGET_DEFAULTS, type BudgetOptions } from "../call/rules/retry-budget.ts";
import type { TimeoutStrategy } from "../call/rules/execution.ts";
import { RetryStrategy } from "../call/rules/retry-strategy.ts";
import type { readAlerts } from "./alerts.ts";
import { readBuffer } from "./buffer.ts";
import { defaultSettings } from "./defaults.ts";
import { readEndpoints } from "./endpoints.ts";
import { readHedge, refuseHedgeWithoutRetry } from "./hedge.ts";
import { at, Inspector, refuseReversed } from "./inspector.ts";
import { readRecovery } from "./recovery.ts";
import { readYourWrites } from "./read-your-writes.ts";
import { readRetry } from "./retry.ts";
import type { readRequired } from "./session-settings.ts";
import type { readSharing } from "./sharing.ts";
import type { readTokens } from "./tokens.ts";
import type { OutlierSettings } from "../health/state.ts";
import { readPreference } from "./read-preference.ts";
import {
  CIRCUIT_KEYS,
  CLASSIFY_KEYS,
  EXECUTION_KEYS,
  HOLDFAST_KEYS,
  OUTLIER_KEYS,
  POOL_KEYS,
  PROBE_KEYS,
  QUERY_LOG_KEYS,
  RETRY_BUDGET_KEYS,
  TIMEOUT_KEYS,
} from "./generated/keys.ts";

/** The resolved options. */
export interface Resolved {
  readonly settings: Settings;
  readonly endpoints: readonly ConfiguredEndpoint[];
}

/** The capabilities of the client, as far as its options depend on them. */
export interface OptionReaders {
  readonly alerts?: { readonly readOptions: typeof readAlerts };
  readonly sharing?: { readonly readOptions: typeof readSharing };
  readonly exactlyOnce?: { readonly readOptions: typeof readTokens };
  readonly sessionSettings?: { readonly readRequired: typeof readRequired };
  readonly failover?: object;
  readonly hedgedReads?: object;
}

/** Resolves the options. Throws one `OptionError` that lists every problem. */
export function resolveOptions(options: unknown, has: OptionReaders): Resolved {
  const inspector = new Inspector();
  const given = inspector.record("options", options);
  inspector.onlyKnown("", given, HOLDFAST_KEYS);
  const endpoints = readEndpoints(inspector, given["endpoints"]);
  const read = <T>(key: string, reader: (inspector: Inspector, value: unknown) => T) =>
    given[key] === undefined ? undefined : reader(inspector, given[key]);
  const usual = defaultSettings();
  const execution = inspector.record("execution", given["execution"]);
  inspector.onlyKnown("execution", execution, EXECUTION_KEYS);
  const timeout = inspector.group("execution.timeout", execution["timeout"], TIMEOUT_KEYS);
  const pool = read("pool", readPool) ?? usual.pool;
  const session = read("session", readYourWrites) ?? usual.session;
  const circuit = read("circuit", readCircuit) ?? usual.circuit;
  const outlier = read("outlier", readOutlier) ?? usual.outlier;
  const rampMs = inspector.number("rampMs", given["rampMs"]) ?? 0;
  const { retry } = execution;
  const strategy = {
    retry: (retry === undefined ? undefined : readRetry(inspector, retry)) ??
      RetryStrategy.exponential(),
    timeout: timeout as unknown as TimeoutStrategy,
  };
  const recovery = read("recovery", readRecovery) ?? usual.recovery;
  const logQueries = read("logQueries", readQueryLog);
  const tracer = read("tracer", readTracer);
  const settings = {
    readPreference: read("readPreference", readPreference) ?? usual.readPreference,
    balance: read("balance", readBalance) ?? usual.balance,
    execution: strategy,
    circuit,
    retryBudget: {
      ...inspector.group("retryBudget", given["retryBudget"], RETRY_BUDGET_KEYS),
      ttlMs: BUDGET_DEFAULTS.ttlMs,
    } as BudgetOptions,
    hedge: read("hedge", readHedge),
    pool: { ...pool, connectTimeoutMs: timeout["connectionMs"] } as unknown as Settings["pool"],
    probe: {
      ...inspector.group("probe", given["probe"], PROBE_KEYS),
      isIntervalGiven: Reflect.get(Object(given["probe"]) as object, "intervalMs") !== undefined,
    } as unknown as Settings["probe"],
    recovery,
    buffer: readBuffer(inspector, given["buffer"], { circuit, execution: strategy, recovery }),
    tokens: has.exactlyOnce?.readOptions(inspector, given["tokens"]) ?? NO_TOKENS,
    outlier,
    rampMs,
    sharing: has.sharing?.readOptions(inspector, given, { circuit, outlier, rampMs }) ?? NO_STORE,
    alerts: has.alerts?.readOptions(inspector, given["alerts"]) ?? NO_ALERTS,
    ...read("classify", readClassify) ?? usual.classify,
    session,
    tenantRefusal: has.sessionSettings?.readRequired(inspector, given["requireTenant"]),
    closeTimeoutMs: inspector.number("closeTimeoutMs", given["closeTimeoutMs"]) ?? 0,
    observer: read("observer", readObserver),
    logQueries,
    tracer: logQueries ? withQueryLog(tracer, logQueries) : tracer,
  } satisfies Settings;
  refuseWithoutCapability(inspector, given, settings, has);
  refuseHedgeWithoutRetry(inspector, settings.hedge, settings.execution.retry);
  inspector.finish();
  return { settings, endpoints };
}

const NO_TOKENS: Settings["tokens"] = { table: "holdfast_token", exactlyOnce: false };
const NO_STORE: Settings["sharing"] = {
  store: undefined,
  timeoutMs: 0,
  coldWaitMs: 0,
  rules: CLUSTER_DEFAULTS,
};
const NO_ALERTS: Settings["alerts"] = { rules: [], deliver: [], intervalMs: 0 };

/** Refuses what only a capability could do that the client was created without (`holdfast/core`). */
function refuseWithoutCapability(
  inspector: Inspector,
  given: Readonly<Record<string, unknown>>,
  { recovery, hedge }: Pick<Settings, "recovery" | "hedge">,
  has: OptionReaders,
): void {
  const isGiven = (option: string): boolean => given[option] !== undefined;
  const asked: Readonly<Record<keyof OptionReaders, readonly [string, boolean]>> = {
    alerts: ["alerts", isGiven("alerts") && given["alerts"] !== false],
    sharing: ["store", isGiven("store")],
    exactlyOnce: ["tokens", isGiven("tokens")],
    sessionSettings: ["requireTenant", isGiven("requireTenant")],
    failover: [
      "recovery",
      recovery.failover === "automatic" || recovery.failback === "automatic",
    ],
    hedgedReads: ["hedge", hedge !== undefined],
  };
  for (const [name, [option, isAsked]] of Object.entries(asked)) {
    if (!isAsked || has[name as keyof OptionReaders] !== undefined) continue;
    inspector.refuse(option, given[option], `off, or createHoldfast(options, { ${name} })`);
  }
}

function readBalance(inspector: Inspector, value: unknown): Strategy {
  if (typeof value === "function") return value as Strategy;
  if (typeof value === "object" && value !== null) {
    const given = inspector.record("balance", value);
    inspector.onlyKnown("balance", given, ["strategy", "weights"]);
    inspector.word("balance.strategy", given["strategy"], ["weightedRoundRobin"]);
    return strategyFor("weightedRoundRobin", readWeights(inspector, given["weights"]));
  }
  return strategyFor(inspector.word("balance", value, STRATEGY_NAMES) ?? "p2c");
}

function readWeights(inspector: Inspector, value: unknown): Record<string, number> {
  const weights: Record<string, number> = {};
  for (const [id, weight] of Object.entries(inspector.record("balance.weights", value))) {
    weights[id] = inspector.number("endpoint.weight", weight, at("balance.weights", id)) ?? 0;
  }
  return weights;
}

function readCircuit(inspector: Inspector, value: unknown): CircuitOptions {
  const circuit = inspector.group("circuit", value, CIRCUIT_KEYS);
  refuseReversed(inspector, "circuit", circuit, ["cooldownMs", "maxCooldownMs"]);
  // A caller who changes when the circuit opens, and for how long, expects that it refuses calls.
  const usual = inspector.group("circuit", undefined, CIRCUIT_KEYS);
  const isChanged = CIRCUIT_KEYS.some((key) => circuit[key] !== usual[key]);
  const refuses = isChanged && (value as { maxWaiting?: unknown }).maxWaiting === undefined;
  return { ...circuit, ...(refuses ? { maxWaiting: 0 } : {}) } as unknown as CircuitOptions;
}

function readOutlier(inspector: Inspector, value: unknown): OutlierSettings {
  const outlier = inspector.group("outlier", value, OUTLIER_KEYS);
  refuseReversed(inspector, "outlier", outlier, ["baseEjectionMs", "maxEjectionMs"]);
  return { ...OUTLIER_DEFAULTS, ...outlier } as OutlierSettings;
}

function readPool(inspector: Inspector, value: unknown): Readonly<Record<string, unknown>> {
  const given = inspector.record("pool", value);
  const pool = inspector.group("pool", given, POOL_KEYS);
  const { allowExitOnIdle = false, pipelineWrites = false } = given;
  const flags = { allowExitOnIdle, pipelineWrites };
  for (const [name, flag] of Object.entries(flags)) {
    if (typeof flag !== "boolean") inspector.refuse(`pool.${name}`, flag, "true or false");
  }
  const { min = 0, max = 0, latencyTolerance = 0 } = pool;
  if (min > max) inspector.refuse("pool.min", min, `at most pool.max (${max})`);
  // With a factor of 1 the usual response time would count as too slow, and the calculation would divide by
  // zero.
  if (latencyTolerance > 0 && latencyTolerance <= 1) {
    inspector.refuse("pool.latencyTolerance", latencyTolerance, "0, or more than 1");
  }
  const isAcquireTimeoutGiven = given["acquireTimeoutMs"] !== undefined;
  const isMaxDefault = given["max"] === undefined;
  const isMaxConnectingDefault = given["maxConnecting"] === undefined;
  return { ...pool, ...flags, isAcquireTimeoutGiven, isMaxDefault, isMaxConnectingDefault };
}

function readClassify(
  inspector: Inspector,
  value: unknown,
): Pick<Settings, "writingFunctions" | "readingFunctions"> {
  const given = inspector.record("classify", value);
  inspector.onlyKnown("classify", given, CLASSIFY_KEYS);
  return {
    writingFunctions: readFunctions(inspector, "writingFunctions", given),
    readingFunctions: readFunctions(inspector, "readingFunctions", given),
  };
}

function readFunctions(
  inspector: Inspector,
  key: string,
  given: Readonly<Record<string, unknown>>,
): readonly string[] {
  const names = given[key] ?? [];
  if (Array.isArray(names) && names.every((name) => typeof name === "string" && name !== "")) {
    return names as string[];
  }
  inspector.refuse(`classify.${key}`, names, "a list of function names");
  return [];
}

function readObserver(inspector: Inspector, value: unknown): Observer | undefined {
  if (typeof value === "function") return value as Observer;
  inspector.refuse("observer", value, "a function");
  return undefined;
}

function readQueryLog(inspector: Inspector, value: unknown): QueryLogOptions | undefined {
  if (value === false) return undefined;
  const given = value === true ? {} : typeof value === "function" ? { write: value } : value;
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    inspector.refuse("logQueries", value, "true, false, a function or { slowMs, values, write }");
    return undefined;
  }
  const numbers = inspector.group("logQueries", given, QUERY_LOG_KEYS);
  const { values = false, write }: QueryLogOptions = given;
  if (typeof values !== "boolean") inspector.refuse("logQueries.values", values, "true or false");
  if (write !== undefined && typeof write !== "function") {
    inspector.refuse("logQueries.write", write, "a function");
  }
  return { ...numbers, values, ...write && { write } };
}

function readTracer(inspector: Inspector, value: unknown): ClientTracer | undefined {
  const begins = typeof value === "object" && value !== null && "begin" in value;
  if (begins) return (call, parent) => (value as Tracer).begin(call, parent);
  inspector.refuse("tracer", value, "an object with a function `begin`");
  return undefined;
}
