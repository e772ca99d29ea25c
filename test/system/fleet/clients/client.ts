/** The application's options, which are a read preference and a store, and its call. */

import type { ClientOptions } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast, Store } from "../../../../mod.ts";
import { callOnce, type Invocation, type Outcome } from "./invocation.ts";

export function optionsOf(
  { maxLagMs }: { readonly maxLagMs?: number | undefined },
  store: Store | undefined,
): ClientOptions {
  const mode = "secondaryPreferred";
  return {
    readPreference: maxLagMs === undefined ? mode : { mode, maxLagMs },
    ...store && { store },
  };
}

export async function callThrough(db: Holdfast, invocation: Invocation): Promise<Outcome> {
  const outcome = await callOnce(invocation, (text, params) => db.query(text, params));
  return { ...outcome, hasSharedState: db.stats().sharing?.ageMs !== undefined };
}
