import { EVERY_OPTION } from "../../../src/options/every-option.ts";
import { describe, expect, expectTypeOf, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { OptionError } from "../../../src/errors.ts";
import { CLUSTER_DEFAULTS } from "../../../src/model/cluster-rules.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import { OPTION_TABLE, type OptionPath, type OptionRow } from "../../../src/options/table.ts";
import { type AlertRule, DEFAULT_ALERTS } from "../../../src/observability/rules/alerts.ts";
import type { AlertOptions } from "../../../src/options/alerts.ts";
import type {
  EndpointOptions,
  HedgeOptions,
  HoldfastOptions,
  PoolOptions,
  ReadPreferenceOptions,
} from "../../../src/options/types.ts";
import type { CircuitSettings, ProbeOptions } from "../../../src/options/health-types.ts";
import { allowedBy } from "../../../src/ports/inspector.ts";

/** Every row; the keys are the table's own. */
const ROWS = Object.entries(OPTION_TABLE) as [OptionPath, OptionRow][];

/** Where an option stands in what people write. */
function placeOf(path: OptionPath): string {
  return path.replace(/^endpoint\./, "endpoints[0].").replace(/^alertRule\./, "alerts.rules[0].");
}

/** Options in which one number is `value` and everything else is as little as possible. */
function optionsWith(path?: OptionPath, value?: unknown): Record<string, unknown> {
  const endpoint: Record<string, unknown> = { id: "a", role: "primary", connector: scripted() };
  const rule: Record<string, unknown> = { ...DEFAULT_ALERTS[0] };
  const options: Record<string, unknown> = { endpoints: [endpoint] };
  if (path === undefined) return options;
  // A first and a longest bound each other: the one that is not looked at makes room.
  if (path === "circuit.cooldownMs") options["circuit"] = { maxCooldownMs: 3_600_000 };
  if (path === "circuit.maxCooldownMs") options["circuit"] = { cooldownMs: 1 };
  if (path === "recovery.backoffMs") options["recovery"] = { maxBackoffMs: 3_600_000 };
  if (path === "recovery.maxBackoffMs") options["recovery"] = { backoffMs: 1 };
  if (path === "outlier.baseEjectionMs") options["outlier"] = { maxEjectionMs: 3_600_000 };
  if (path === "outlier.maxEjectionMs") options["outlier"] = { baseEjectionMs: 1 };
  if (path === "sharing.busySyncMs") options["sharing"] = { quietSyncMs: 20_000 };
  if (path === "sharing.quietSyncMs") options["sharing"] = { busySyncMs: 10 };
  if (path === "pool.min") options["pool"] = { max: 10_000 };
  if (path.startsWith("readPreference.")) options["readPreference"] = { mode: "nearest" };
  if (path.startsWith("alertRule.")) options["alerts"] = { rules: [rule] };
  const listed: Record<string, Record<string, unknown>> = { endpoint, alertRule: rule };
  if (path === "hedge.minMs") options["hedge"] = { after: "p95" };
  const names = path.split(".");
  const last = names.pop() ?? path;
  let group = options;
  for (const name of names) {
    const inner = listed[name] ?? group[name] ?? {};
    if (!(name in listed)) group[name] = inner;
    group = inner as Record<string, unknown>; // made above
  }
  group[last] = value;
  return options;
}

/** Leaves out the path's group of options, if it is empty. */
function withoutGroup(options: Record<string, unknown>, path: string): Record<string, unknown> {
  const { [path.split(".")[0] as string]: group, ...rest } = options;
  return JSON.stringify(group) === "{}" ? rest : options;
}

/** The first values of the options that have no default, because the client adapts them. */
const ADAPTED: Partial<Record<OptionPath, number>> = {
  "pool.max": 10,
  "pool.maxConnecting": 2,
  "pool.acquireTimeoutMs": 5_000,
  "probe.intervalMs": 10_000,
};

/** What the settings hold for a path. */
function resolved(path: OptionPath, options: unknown): unknown {
  const { settings, endpoints } = resolveOptions(options, EVERY_OPTION);
  const [configured] = endpoints;
  const places: Record<string, unknown> = {
    ...settings,
    endpoint: { weight: configured?.endpoint.weight, maxConnections: configured?.maxConnections },
    alertRule: settings.alerts.rules[0],
    sharing: { ...settings.sharing.rules, ...settings.sharing },
  };
  return path.split(".").reduce<unknown>(
    (place, name) => (place as Record<string, unknown> | undefined)?.[name],
    places,
  );
}

/** The only problem that `options` have. */
function problemOf(options: unknown): OptionError["problems"][number] | undefined {
  try {
    resolveOptions(options, EVERY_OPTION);
  } catch (error) {
    if (error instanceof OptionError && error.problems.length === 1) return error.problems[0];
    throw error;
  }
  return undefined;
}

describe.each(ROWS)("OPTION_TABLE %s", (path, row) => {
  const [low, high] = row.range;
  const step = row.unit === "ratio" ? 0.001 : 1;

  test("the default matches the resolved settings, and is accepted when set explicitly", () => {
    // These groups are off by default, and only a custom alert rule is read with the table.
    const bare =
      path.startsWith("alertRule.") || path === "hedge.minMs" || path === "logQueries.slowMs"
        ? optionsWith(path)
        : optionsWith();
    expect(resolved(path, bare)).toBe(row.default ?? ADAPTED[path]);
    expect(problemOf(optionsWith(path, row.default))).toBeUndefined();
    expect(resolved(path, optionsWith(path, row.default))).toBe(row.default ?? ADAPTED[path]);
  });

  test("writing out the default changes no setting", () => {
    const settingsOf = (options: object): string =>
      JSON.stringify(resolveOptions(options, EVERY_OPTION).settings);
    // `buffer`, `hedge`, `logQueries` and an alert rule have an effect by being there.
    const isSwitch = /^(?:buffer|hedge|logQueries|alertRule|readPreference)\./.test(path);
    const absent = isSwitch ? optionsWith(path) : withoutGroup(optionsWith(path), path);
    expect(settingsOf(optionsWith(path, row.default))).toBe(settingsOf(absent));
  });

  test("both ends of its range are accepted", () => {
    expect(resolved(path, optionsWith(path, low))).toBe(low);
    expect(resolved(path, optionsWith(path, high))).toBe(high);
  });

  test("out-of-range and non-numeric values are rejected with the path and the allowed range", () => {
    const wrong = [low - step, high + step, NaN, Infinity, -Infinity, "5", null, true, [5], {}];
    const refusal = { path: placeOf(path), allowed: allowedBy(row) };
    expect(wrong.map((value) => problemOf(optionsWith(path, value))))
      .toEqual(wrong.map(() => expect.objectContaining(refusal)));
  });

  test("a fraction is accepted unless it is a count", () => {
    const half = row.unit === "ratio" ? (low + high) / 2 : high - 0.5;
    const refused = problemOf(optionsWith(path, half)) !== undefined;
    expect(refused).toBe(row.unit === "count");
  });

  test("has a one-line description and a non-empty range", () => {
    expect(row.says).toMatch(/^\S.{10,}$/);
    expect(low).toBeLessThan(high);
  });
});

test("the default sharing rules equal CLUSTER_DEFAULTS", () => {
  expect(resolveOptions(optionsWith(), EVERY_OPTION).settings.sharing.rules).toEqual(
    CLUSTER_DEFAULTS,
  );
});

describe("resolveOptions()", () => {
  test.each(["circuit", "pool", "probe", "retryBudget", "execution.timeout"])(
    "allows only the table's keys in %s",
    (group) => {
      const path = `${group}.noSuchOption` as OptionPath; // wrong on purpose
      const keys = ROWS.map(([known]) => known).filter((known) => known.startsWith(`${group}.`))
        .map((known) => known.slice(group.length + 1));
      if (group === "pool") keys.push("allowExitOnIdle", "pipelineWrites"); // no number
      expect(problemOf(optionsWith(path, 1))).toMatchObject({
        path,
        allowed: `one of ${keys.join(", ")}`,
      });
    },
  );

  test("rejects a maxCooldownMs below cooldownMs", () => {
    const options = { ...optionsWith(), circuit: { cooldownMs: 60_000 } };
    expect(problemOf(options)).toEqual({
      path: "circuit.maxCooldownMs",
      value: "30000",
      allowed: "at least cooldownMs (60000)",
    });
  });

  test("reports all problems at once", () => {
    const options = {
      ...optionsWith("pool.max", 0),
      closeTimeoutMs: -1,
      surprise: true,
      balance: "best",
    };
    expect(() => resolveOptions(options, EVERY_OPTION)).toThrow(
      expect.objectContaining({
        code: "OPTION",
        problems: [
          expect.objectContaining({ path: "surprise" }),
          expect.objectContaining({ path: "closeTimeoutMs" }),
          expect.objectContaining({ path: "balance" }),
          expect.objectContaining({ path: "pool.max" }),
        ],
      }),
    );
  });
});

/** The names that the table has under a prefix. */
type Under<Prefix extends string> = OptionPath extends infer Path
  ? Path extends `${Prefix}.${infer Name}` ? Name : never
  : never;
/** The names of a group's numbers. */
type Numbers<Group> = {
  [Name in keyof Group]-?: NonNullable<Group[Name]> extends number ? Name : never;
}[keyof Group];
type Group<Name extends keyof HoldfastOptions> = NonNullable<HoldfastOptions[Name]>;

/** All that either form of a hedge may hold. */
type Hedge = { [Name in KeysOf<HedgeOptions>]-?: ValueOf<HedgeOptions, Name> };
type KeysOf<Union> = Union extends unknown ? keyof Union : never;
type ValueOf<Union, Name extends PropertyKey> = Union extends { readonly [N in Name]?: infer V } ? V
  : never;

test("the numeric fields of HoldfastOptions match OPTION_TABLE", () => {
  expectTypeOf<keyof CircuitSettings>().toEqualTypeOf<Under<"circuit">>();
  expectTypeOf<Numbers<PoolOptions>>().toEqualTypeOf<Under<"pool">>();
  expectTypeOf<keyof ProbeOptions>().toEqualTypeOf<Under<"probe">>();
  expectTypeOf<Numbers<AlertOptions>>().toEqualTypeOf<Under<"alerts">>();
  expectTypeOf<Numbers<Omit<AlertRule, "threshold" | "clearAt">>>()
    .toEqualTypeOf<Under<"alertRule">>();
  expectTypeOf<Numbers<Hedge>>().toEqualTypeOf<Under<"hedge">>();
  expectTypeOf<keyof Group<"retryBudget">>().toEqualTypeOf<Under<"retryBudget">>();
  expectTypeOf<Numbers<Group<"session">>>().toEqualTypeOf<Under<"session">>();
  expectTypeOf<keyof NonNullable<Group<"execution">["timeout"]>>()
    .toEqualTypeOf<Under<"execution.timeout">>();
  expectTypeOf<Numbers<EndpointOptions>>().toEqualTypeOf<Under<"endpoint">>();
  expectTypeOf<Numbers<ReadPreferenceOptions>>().toEqualTypeOf<Under<"readPreference">>();
  expectTypeOf<Numbers<HoldfastOptions>>()
    .toEqualTypeOf<Exclude<OptionPath, `${string}.${string}`>>();
});
