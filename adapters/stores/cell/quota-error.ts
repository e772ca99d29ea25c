/**
 * The error of a store whose plan allows no more requests or data.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";

/** It is marked `overloaded`, so that processes pause their syncs. */
export function quotaError(
  store: string,
  details: { readonly retryAfterMs?: number } = {},
): StoreError {
  return new StoreError(
    `The ${store} store's quota is used up. Nothing is shared until the quota renews or the plan is upgraded.`,
    { ...details, overloaded: true },
  );
}
