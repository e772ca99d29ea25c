/** The application's client: a list of URLs, a read preference and a store. */

import { connect } from "../../../adapters/postgres/mod.ts";
import type { Holdfast, Store } from "../../../mod.ts";
import { callOnce, type Invocation, type Outcome } from "./invocation.ts";

export function createClient(
  { urls, maxLagMs }: { readonly urls: readonly string[]; readonly maxLagMs?: number | undefined },
  store: Store | undefined,
): Holdfast {
  const mode = "secondaryPreferred";
  return connect(urls, {
    readPreference: maxLagMs === undefined ? mode : { mode, maxLagMs },
    ...store && { store },
  });
}

export async function callThrough(db: Holdfast, invocation: Invocation): Promise<Outcome> {
  const outcome = await callOnce(invocation, (text, params) => db.query(text, params));
  return { ...outcome, hasSharedState: db.stats().sharing?.ageMs !== undefined };
}
