/**
 * Interprets the arguments of `drizzle()` and `drizzleMySql()` in the same way as Drizzle's built-in drivers.
 *
 * @module
 */

import { DefaultLogger, type DrizzleConfig } from "drizzle-orm";
import type { Holdfast, Session } from "../../../mod.ts";
import { assertClientOrSession } from "../../shared/query-builders/session.ts";
import { type ReplaceDecoder, replaceInTables, type TablesV0 } from "./columns-v0.ts";
import type { Schema } from "./release.ts";
import {
  isScripted,
  scriptedCodecs,
  scriptedColumn,
  ScriptedRelations,
} from "./scripted-values.ts";

/** The arguments of `drizzle()` and `drizzleMySql()`: either `(client, config)` or `({ client, ...config })`. */
export type DrizzleArguments<F extends Schema, More = unknown> =
  | [db: Holdfast | Session, config?: DrizzleConfig<F> & More]
  | [config: DrizzleConfig<F> & More & { readonly client: Holdfast | Session }];

/** @deprecated Use {@link DrizzleArguments}. */
export type Given<F extends Schema, More = unknown> = DrizzleArguments<F, More>;

/** The Drizzle options that this adapter reads. All other options are passed through to Drizzle. */
export interface DrizzleAdapterConfig {
  readonly logger?: unknown;
  /** The query cache of Drizzle 0.x. */
  readonly cache?: { onMutate(params: unknown): Promise<void> } | undefined;
  /** Value conversions that replace the adapter's default codecs (Drizzle 1.x). */
  readonly codecs?: unknown;
  /** Whether query errors include the parameter values (Drizzle 1.x). */
  readonly paramsInErrors?: boolean | undefined;
}

export function readArguments<F extends Schema, More>(
  [first, second]: DrizzleArguments<F, More>,
): readonly [Holdfast | Session, DrizzleAdapterConfig] {
  const hasClient = typeof first === "object" && first !== null && "client" in first;
  const client = hasClient ? first.client : first;
  assertClientOrSession(client);
  return [client, (hasClient ? first : second) ?? {}];
}

/** The constructor arguments that a Drizzle database object shares with its sessions and transactions. */
export interface DrizzleInternals {
  readonly client: Holdfast | Session;
  readonly dialect: unknown;
  /** The tables and their relations. */
  readonly schema: unknown;
  readonly options: DrizzleAdapterConfig;
  /** Set for Drizzle 0.x, if some columns need other decoders. */
  readonly replaceDecoder: ReplaceDecoder | undefined;
  /** Set for Drizzle 0.x on `holdfast/scripted`. */
  readonly scripted: ScriptedRelations | undefined;
}

/** The `drizzle()` function of `pg-proxy` or `mysql-proxy`, typed to expose internal fields of its result. */
type ProxyDriver = (client: undefined, config: DrizzleAdapterConfig) => {
  readonly dialect: unknown;
  readonly _: { readonly relations?: unknown; readonly schema?: TablesV0 };
};

/** How a dialect reads values: by codecs in Drizzle 1.x, and by the decoders of columns in 0.x. */
interface Conversions {
  readonly defaultCodecs?: () => unknown;
  readonly decoderV0?: ReplaceDecoder;
}

/**
 * Creates a temporary database object with Drizzle's proxy driver and extracts its dialect and schema. In this way the
 * installed Drizzle version interprets the options `schema`, `relations`, `casing` and `jit` itself.
 */
export function createInternals(
  client: Holdfast | Session,
  driver: unknown,
  config: DrizzleAdapterConfig,
  { defaultCodecs, decoderV0 }: Conversions,
): DrizzleInternals {
  const { cache, paramsInErrors } = config;
  const codecs = config.codecs ?? defaultCodecs?.();
  const hasScript = isScripted(client);
  // The cache is withheld because the proxy driver would mutate the cache object.
  const { dialect, _: tables } = (driver as ProxyDriver)(undefined, {
    ...config,
    cache: undefined,
    codecs: hasScript && codecs ? scriptedCodecs(codecs) : codecs,
  });
  const logger = config.logger === true ? new DefaultLogger() : config.logger || undefined;
  const ofScript: ReplaceDecoder = (field) => scriptedColumn(decoderV0?.(field) ?? field);
  const replaceDecoder = codecs ? undefined : hasScript ? ofScript : decoderV0;
  if (replaceDecoder) replaceInTables(tables.schema ?? {}, replaceDecoder);
  return {
    client,
    dialect,
    schema: tables.relations ?? (tables.schema === undefined ? undefined : tables),
    options: { logger, cache, paramsInErrors },
    replaceDecoder,
    scripted: hasScript && !codecs ? new ScriptedRelations(tables.schema) : undefined,
  };
}

/** Adds `$cache.invalidate()` to the database object if a cache is configured, as the drivers of Drizzle 0.x do. */
export function withCache<D extends object>(database: D, { cache }: DrizzleAdapterConfig): D {
  if (cache === undefined) return database;
  const invalidate = (params: unknown): Promise<void> => cache.onMutate(params);
  return Object.assign(database, { $cache: { invalidate } });
}
