/**
 * Describes the options of the PostgreSQL connectors that shape values, so that a client can compare its endpoints.
 *
 * @module
 */

import {
  type ValueOption,
  valueOption,
  type ValueOptionsByName,
} from "../../../../src/ports/value-options.ts";
import {
  caseOf,
  expandTransform,
  readTransform,
  type TransformOption,
} from "../types/transform.ts";
import { readCommandLine } from "./command-line.ts";
import type { CustomType } from "../types/type-map.ts";

/** The options in the format of postgres.js, which `holdfast/postgres` shares. */
export interface GivenValues {
  readonly types?: object | undefined;
  readonly transform?: unknown;
  readonly timestamp?: string | undefined;
  readonly temporal?: boolean | undefined;
}

/** `startup`: the settings that are sent at login, if they are known. */
export function valueOptionsOf(given: GivenValues, startup?: object): ValueOptionsByName {
  return {
    types: typesOption(given.types ?? {}),
    transform: transformOption(expandTransform(given.transform as TransformOption | undefined)),
    timestamp: valueOption(given.timestamp),
    temporal: valueOption(given.temporal === true),
    ...startup && settingOptions(startup),
  };
}

/** Parsers in the formats of two drivers cannot be compared, and count as equal. */
export function customTypes(form: "pg" | "postgres.js", value: unknown): ValueOption {
  return { form, value, effect: "custom" };
}

/** The functions by OID: the names of the types mean nothing. */
function typesOption(types: object): ValueOption {
  const functions: Record<string, unknown> = {};
  for (const type of Object.values(types) as (Partial<CustomType> | undefined)[]) {
    const { to, from = [], parse, serialize } = type ?? {};
    for (const oid of [from].flat()) functions[`parse ${oid}`] = parse;
    if (!serialize) continue;
    for (const oid of [to ?? [], from].flat()) functions[`serialize ${oid}`] = serialize;
  }
  const isEmpty = Object.keys(functions).length === 0;
  return isEmpty ? valueOption(undefined) : customTypes("postgres.js", functions);
}

function transformOption(given: TransformOption | undefined): ValueOption {
  if (typeof given === "string") return valueOption(given);
  const transform = readTransform(given, []);
  if (transform === undefined || !Object.values(transform).some(Boolean)) {
    return valueOption(undefined);
  }
  return { form: "functions", value: transform, effect: caseOf(transform) ?? "custom" };
}

/** The settings that decide rights, which tables a name means, or how values are written. */
const SETTINGS: ReadonlySet<string> = new Set([
  "role",
  "session_authorization",
  "row_security",
  "search_path",
  "timezone",
  "datestyle",
  "intervalstyle",
  "lc_monetary",
  "lc_numeric",
  "lc_time",
  "default_text_search_config",
  "standard_conforming_strings",
  "transform_null_equals",
  "array_nulls",
]);

/**
 * A name with a dot is the application's own, such as `app.tenant`, on which a policy may depend.
 * These prefixes belong to extensions, whose settings tune or observe one server.
 */
const OF_EXTENSION =
  /^(?:auto_explain|pg_\w+|pgaudit|plpgsql|hnsw|ivfflat|diskann|neon|citus|timescaledb|rds|apg_\w+|_pq_)\./;

/** The options for the settings that are sent at login. The server applies the command line `options` first. */
export function settingOptions(startup: object): ValueOptionsByName {
  const { settings } = readCommandLine(String(Reflect.get(startup, "options") ?? ""));
  const options: Record<string, ValueOption> = { connection: valueOption(undefined) };
  for (const [written, value] of [...settings, ...Object.entries(startup)]) {
    const name = written.toLowerCase();
    const isCompared = SETTINGS.has(name) || (name.includes(".") && !OF_EXTENSION.test(name));
    if (!isCompared || value === undefined) continue;
    options[`connection.${name}`] = valueOption(normalForm(name, String(value)));
  }
  return options;
}

/** One spelling for the values that mean the same. */
function normalForm(name: string, value: string): string {
  if (name === "search_path") {
    const schemas = value.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? [];
    return schemas.map((one) => one.startsWith('"') ? one : `"${one.toLowerCase()}"`).join();
  }
  const isExact = name.includes(".") || name === "role" || name === "session_authorization";
  return isExact ? value : value.toLowerCase().replaceAll(/\s|^etc\//g, "");
}
