/**
 * Resolves the options of a client into its settings: checked, completed with defaults, normalised.
 *
 * @module
 */

import {
  byWeights,
  DEFAULT_BALANCING,
  STRATEGIES,
  STRATEGY_NAMES,
} from "../routing/balance/mod.ts";
import type { Balancing, Strategy } from "../routing/balance/strategy.ts";
import type { ConfiguredEndpoint, Settings } from "../client/settings.ts";
import { CLUSTER_DEFAULTS } from "../model/cluster-rules.ts";
import { type QueryLogOptions, withQueryLog } from "../observability/query-log.ts";
import type { ClientTracer } from "../observability/state.ts";
import type { Tracer } from "../ports/trace.ts";
import type { TimeoutStrategy } from "../call/rules/execution.ts";
import { DEFAULT_RETRY } from "../call/rules/retry-strategy.ts";
import type { readAlerts } from "./alerts.ts";
import { readBuffer } from "./buffer.ts";
import { readEndpoints } from "./endpoints.ts";
import { readHedge, refuseHedgeWithoutRetry } from "./hedge.ts";
import { readYourWrites } from "./read-your-writes.ts";
import { readRetry } from "./retry.ts";
import type { readRequired } from "./session-settings.ts";
import type { readSharing } from "./sharing.ts";
import type { readTokens } from "./tokens.ts";
import { readPreference } from "./read-preference.ts";
import { at, Inspector, objectWith } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";
import type { OwnFunctions } from "../statement/statement-cache.ts";
import { type ColumnOfKey, snakeCase } from "../statement/tag/column-case.ts";
import { USUAL_INTERVAL_MS } from "../health/rules/probe-schedule.ts";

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
  const given = inspector.group<Given>("", inspector.record("options", options), RULES[""]);
  const endpoints = readEndpoints(inspector, given["endpoints"]);
  // A reader runs only for an option that was given: a fresh isolate would wait while it is compiled.
  const read = <T>(value: unknown, reader: (inspector: Inspector, value: unknown) => T) =>
    value === undefined ? undefined : reader(inspector, value);
  const group = <K extends keyof Settings & keyof typeof RULES>(key: K) =>
    inspector.group<Settings[K]>(key, given[key], RULES[key]);
  const { retry, timeout } = inspector.group("execution", given["execution"], RULES.execution);
  const execution = {
    timeout: inspector.group<TimeoutStrategy>(
      "execution.timeout",
      timeout,
      RULES["execution.timeout"],
    ),
    retry: read(retry, readRetry) ?? DEFAULT_RETRY,
  };
  const circuit = group("circuit");
  const retryBudget = group("retryBudget");
  const outlier = group("outlier");
  const recovery = group("recovery");
  const logQueries = read(given["logQueries"], readQueryLog);
  const tracer = read(given["tracer"], readTracer);
  const { rampMs, closeTimeoutMs, observer } = given;
  const preference = read(given["readPreference"], readPreference) ??
    { ...group("readPreference"), mode: "primary", tags: [] };
  const first = endpoints[0]?.connector;
  const settings = {
    readPreference: { ...preference, source: "client" },
    balance: read(given["balance"], readBalance) ?? DEFAULT_BALANCING,
    execution,
    maxConnectWaitMs: first?.maxConnectWaitMs ?? Infinity,
    knownAddress: first?.knownAddress,
    circuit,
    retryBudget,
    hasOwnRetryBudget: Object.entries(retryBudget).some(([key, value]) =>
      value !== RULES.retryBudget[key]?.default
    ),
    hedge: read(given["hedge"], readHedge),
    pool: {
      ...readPool(inspector, given["pool"]),
      opensAtOnce: first?.opensAtOnce === true,
      connectTimeoutMs: execution.timeout.connectionMs,
    },
    probe: readProbe(inspector, given["probe"]),
    recovery,
    buffer: readBuffer(inspector, given["buffer"], { circuit, execution, recovery }),
    tokens: has.exactlyOnce
      ? read(given["tokens"], has.exactlyOnce.readOptions) ?? NO_TOKENS
      : NO_TOKENS,
    outlier,
    rampMs,
    sharing: has.sharing?.readOptions(inspector, given, { circuit, outlier, rampMs }) ?? NO_STORE,
    alerts: has.alerts?.readOptions(inspector, given["alerts"]) ?? NO_ALERTS,
    ...read(given["classify"], readClassify) ?? { writingFunctions: [], readingFunctions: [] },
    session: read(given["session"], readYourWrites) ?? { ...group("session"), bookmarkSecrets: [] },
    ...has.sessionSettings?.readRequired(inspector, given["requireTenant"]),
    columnOfKey: columnOfKeyFor(read(given["columnCase"], readColumnCase), endpoints),
    closeTimeoutMs,
    observer,
    warnings: given.warnings,
    logQueries,
    tracer: logQueries ? withQueryLog(tracer, logQueries) : tracer,
  } satisfies Settings;
  refuseContradictions(inspector, settings);
  refuseWithoutCapability(inspector, given, settings, has);
  inspector.finish();
  return { settings, endpoints };
}

type Given =
  & Record<string, unknown>
  & Pick<Settings, "rampMs" | "closeTimeoutMs" | "observer" | "warnings">;

/** Refuses what the rule of a single option cannot express. */
function refuseContradictions(inspector: Inspector, settings: Settings): void {
  const { pool: { min, max, latencyTolerance = 0 }, circuit, outlier, recovery, hedge } = settings;
  if (min > max) inspector.refuse("pool.min", min, `at most pool.max (${max})`);
  // With a factor of 1 the usual response time would count as too slow, and the calculation would divide by
  // zero.
  if (latencyTolerance > 0 && latencyTolerance <= 1) {
    inspector.refuse("pool.latencyTolerance", latencyTolerance, "0, or more than 1");
  }
  const atLeast = (path: string, limitMs: number, first: string, firstMs: number): void => {
    if (limitMs < firstMs) inspector.refuse(path, limitMs, `at least ${first} (${firstMs})`);
  };
  atLeast("circuit.maxCooldownMs", circuit.maxCooldownMs, "cooldownMs", circuit.cooldownMs);
  atLeast("outlier.maxEjectionMs", outlier.maxEjectionMs, "baseEjectionMs", outlier.baseEjectionMs);
  atLeast("recovery.maxBackoffMs", recovery.maxBackoffMs, "backoffMs", recovery.backoffMs);
  if (hedge !== undefined) refuseHedgeWithoutRetry(inspector, hedge, settings.execution.retry);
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
  const needs = (name: keyof OptionReaders, option: string, isOn = true): void => {
    if (!isOn || given[option] === undefined || has[name] !== undefined) return;
    inspector.refuse(
      option,
      given[option],
      `no value without its capability. Use createHoldfast(options, { ${name} })`,
    );
  };
  needs("alerts", "alerts", given["alerts"] !== false);
  needs("sharing", "store");
  needs("exactlyOnce", "tokens");
  needs("sessionSettings", "requireTenant");
  needs("failover", "recovery", [recovery.failover, recovery.failback].includes("automatic"));
  needs("hedgedReads", "hedge", hedge !== undefined);
}

/** As in pg-pool and postgres.js. */
export const USUAL_POOL_MAX = 10;

/** Three limits have no default. The pool then begins with these values, and adapts them. */
function readPool(inspector: Inspector, value: unknown): Settings["pool"] {
  const pool = inspector.group<Settings["pool"]>("pool", value, RULES.pool);
  const { max, maxConnecting, acquireTimeoutMs } = pool as Partial<Settings["pool"]>;
  return {
    ...pool,
    max: max ?? USUAL_POOL_MAX,
    isMaxDefault: max === undefined,
    maxConnecting: maxConnecting ?? 2,
    isMaxConnectingDefault: maxConnecting === undefined,
    acquireTimeoutMs: acquireTimeoutMs ?? 5_000,
    isAcquireTimeoutGiven: acquireTimeoutMs !== undefined,
  };
}

function readProbe(inspector: Inspector, value: unknown): Settings["probe"] {
  const probe = inspector.group<Settings["probe"]>("probe", value, RULES.probe);
  const { intervalMs } = probe as Partial<Settings["probe"]>;
  return {
    ...probe,
    intervalMs: intervalMs ?? USUAL_INTERVAL_MS,
    isIntervalGiven: intervalMs !== undefined,
  };
}

function readBalance(inspector: Inspector, value: unknown): Balancing {
  // No read waits for measurements for a user's own function.
  if (typeof value === "function") return { pick: value as Strategy, needs: [] };
  if (typeof value === "object" && value !== null) {
    const given = inspector.record("balance", value);
    inspector.onlyKnown("balance", given, ["strategy", "weights"]);
    inspector.word("balance.strategy", given["strategy"], ["weightedRoundRobin"]);
    const weights = inspector.record("balance.weights", given["weights"]);
    const rule = RULES.endpoint["weight"] ?? {};
    const valid = Object.entries(weights).map(([id, weight = rule.default]) =>
      [id, inspector.check(at("balance.weights", id), weight, rule) ? Number(weight) : 0] as const
    );
    return byWeights(Object.fromEntries(valid));
  }
  const name = inspector.word("balance", value, STRATEGY_NAMES);
  return name === undefined ? DEFAULT_BALANCING : STRATEGIES[name];
}

function readColumnCase(inspector: Inspector, value: unknown): ColumnOfKey {
  if (typeof value === "function") return value as ColumnOfKey;
  if (value !== "snake") inspector.refuse("columnCase", value, '"snake" or a function');
  return snakeCase;
}

function readQueryLog(inspector: Inspector, value: unknown): QueryLogOptions | undefined {
  if (value === false) return undefined;
  const given = value === true ? {} : typeof value === "function" ? { write: value } : value;
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    inspector.refuse("logQueries", value, "true, false, a function or { slowMs, values, write }");
    return undefined;
  }
  return inspector.group<QueryLogOptions>("logQueries", given, RULES.logQueries);
}

function readClassify(inspector: Inspector, value: unknown): OwnFunctions {
  const given = inspector.group("classify", value, RULES.classify);
  const read = (key: string): readonly string[] => {
    const names = given[key] ?? [];
    const isList = Array.isArray(names) &&
      names.every((one) => typeof one === "string" && one !== "");
    if (!isList) inspector.refuse(`classify.${key}`, names, "a list of function names");
    return names as string[];
  };
  return { writingFunctions: read("writingFunctions"), readingFunctions: read("readingFunctions") };
}

function readTracer(inspector: Inspector, value: unknown): ClientTracer {
  inspector.check("tracer", value, objectWith("begin", "an object with a function `begin`"));
  return (call, parent) => (value as Tracer).begin(call, parent);
}

/** The option `columnCase`, else a connector's `transform.column.to`. */
function columnOfKeyFor(
  own: Settings["columnOfKey"],
  endpoints: readonly ConfiguredEndpoint[],
): Settings["columnOfKey"] {
  return own ?? endpoints.find(({ connector }) => connector?.columnOfKey)?.connector.columnOfKey;
}
