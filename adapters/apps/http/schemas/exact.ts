/**
 * Checks at compile time that a zod schema matches a request or response type. The types in `adapters/shared/web/` are not
 * inferred from the schemas, so that code that calls the HTTP API does not depend on zod.
 *
 * @module
 */

import type { z } from "@hono/zod-openapi";

/**
 * `T` with `undefined` allowed in its optional properties, as zod infers them. The wire types omit `undefined` because
 * JSON cannot contain it.
 */
export type Loose<T> = unknown extends T ? T
  : T extends readonly (infer E)[] ? readonly Loose<E>[]
  : T extends object
    ? { readonly [K in keyof T]: Loose<T[K]> | (object extends Pick<T, K> ? undefined : never) }
  : T;

/** Returns the schema typed as `T`. Compiles only if every value that the schema accepts is a `T`. */
export function exact<T>(schema: z.ZodType<Loose<T>>): z.ZodType<T> {
  return schema as z.ZodType<T>; // the types differ only in `undefined`
}
