/**
 * The types of `holdfast/compat/postgres`, under the names that postgres.js exports. They accept more values than those do.
 *
 * @module
 */

export type * from "./types/errors.ts";
export type * from "./types/fit.ts";
export type * from "./types/left-out.ts";
export type * from "./types/options.ts";
export type * from "./types/queries.ts";
export type * from "./types/results.ts";
export type * from "./types/tags.ts";
export type * from "./types/values.ts";
