/**
 * Supports Drizzle 0.x and 1.x with the same code. Importing a name that a module does not export fails in bundlers and
 * at load time, so exports that exist in only one version are looked up on the module object instead.
 *
 * @module
 */

import type { TablesRelationalConfig } from "drizzle-orm";
import type * as pgCore from "drizzle-orm/pg-core";
import { UsageError } from "../../../mod.ts";

/** Resolves to `V0` if Drizzle 0.x is installed, and to `V1` if Drizzle 1.x is installed. */
export type ByRelease<V0, V1> = "PgAsyncDatabase" extends keyof typeof pgCore ? V1 : V0;

/** The type of a module's export, or `never` if the installed version lacks the export. */
export type ExportOf<Module, Name extends string> = Module[Name & keyof Module];

/** The table definitions for relational queries: the option `schema` in Drizzle 0.x, `relations` in 1.x. */
export type Schema = ByRelease<Record<string, unknown>, TablesRelationalConfig>;

/** The empty {@link Schema}, which is Drizzle's default. */
export type NoSchema = ByRelease<Record<string, never>, Record<never, never>>;

/** The row type of `execute<R>()`. If the caller omits `R`, Drizzle 1.x passes the literal type `"unknown"`. */
export type RawRowOf<R> = ByRelease<R, R extends "unknown" ? Record<string, unknown> : R>;

/** Whether the given `pg-core` or `mysql-core` module belongs to Drizzle 1.x. */
export function isV1(core: object): boolean {
  return "PgAsyncDatabase" in core || "MySqlAsyncDatabase" in core;
}

/** Looks up a version-specific export of a Drizzle module. Throws a `UsageError` if the export is missing. */
export function exportOf(module: object, name: string): unknown {
  const found: unknown = Reflect.get(module, name);
  if (found !== undefined) return found;
  throw new UsageError(
    `holdfast/drizzle needs ${name}, which this release of drizzle-orm does not export: ` +
      "install drizzle-orm 0.45 (at least 0.36), or 1.0.0-rc.6 or later",
  );
}
