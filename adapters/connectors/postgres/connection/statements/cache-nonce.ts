/**
 * Keeps statements with session settings (such as a tenant id for row-level security) out of Hyperdrive's cache. The
 * cache key is only the text without comments, plus the parameters (…/hyperdrive/concepts/query-caching), so one tenant
 * could get another's rows. The SQL comment that `uncacheable()` appends is not guaranteed to bypass the cache. So
 * these statements also get a nonce: an extra, unused parameter with a random value.
 *
 * @module
 */

import type { BindValue } from "../../../../shared/postgres/protocol/frontend.ts";
import { wordsIn } from "../../../../../src/statement/lexer.ts";
import { UUID } from "../../../../shared/postgres/types/type-oids.ts";
import { randomUuid } from "../../../../shared/runtimes/prerender.ts";

/** The values of a Bind and the declared types of its Parse, with the nonce. */
export function withNonce(
  text: string,
  values: readonly BindValue[],
  declared: readonly number[],
): [values: readonly BindValue[], declared: readonly number[]] {
  const next = `$${values.length + 1}`;
  // If the caller passed too few values, the nonce must not fill the gap: the server has to report the error.
  const isUsed = text.includes(next) &&
    wordsIn(text).includes(next);
  if (isUsed) return [values, declared];
  return [[...values, randomUuid()], [...values.map((_, i) => declared[i] ?? 0), UUID]];
}
