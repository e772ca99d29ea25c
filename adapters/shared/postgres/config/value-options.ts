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
import { caseOf, readTransform, type TransformOption } from "../types/transform.ts";
import type { CustomType } from "../types/type-map.ts";

/** The options in the format of postgres.js, which `holdfast/postgres` shares. */
export interface GivenValues {
  readonly types?: object | undefined;
  readonly transform?: unknown;
  readonly timestamp?: string | undefined;
}

/** `startup`: the settings that are sent at login, if they are known. */
export function valueOptionsOf(given: GivenValues, startup?: object): ValueOptionsByName {
  return {
    types: typesOption(given.types ?? {}),
    transform: transformOption(given.transform as TransformOption | undefined),
    timestamp: valueOption(given.timestamp),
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

/** The session's settings by which the server reads and writes dates and intervals. */
const SETTINGS = ["timezone", "datestyle", "intervalstyle"];

function settingOptions(startup: object): ValueOptionsByName {
  const settings = new Map(
    Object.entries(startup).map(([name, text]) => [name.toLowerCase(), `${text}`.toLowerCase()]),
  );
  // A setting in the command line `options` counts as unknown.
  const known = SETTINGS.filter((name) => !settings.get("options")?.includes(name));
  return Object.fromEntries(
    known.map((name) => [`connection.${name}`, valueOption(settings.get(name))]),
  );
}
