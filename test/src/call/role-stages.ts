/** Stages whose client has yet to learn the roles of `a`, `b` and `c`. */

import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import type { Stage } from "../../support/stage/mod.ts";
import { sharedStage } from "../../support/stage/shared.ts";
import { promote } from "../../support/stage/waiting.ts";
import { Platform } from "../topology/platform.ts";

/** `a` is the primary, but no role is declared. */
export function withoutRoles(
  traits: Pick<Connector, "hasFixedRole"> = {},
  options: Partial<HoldfastOptions> = {},
): Stage {
  const p = new Platform();
  const nodes = { a: p.node("primary"), b: p.node("replica"), c: p.node("replica") };
  const db = p.create(
    Object.entries(nodes).map(([id, node]) => ({ id, connector: Object.assign(node, traits) })),
    { probe: { intervalMs: 0 }, ...options },
  );
  return { ...nodes, db, clock: p.clock, events: p.events };
}

/** `a` is declared as the primary and still runs as one. The store knows that `b` has replaced it. */
export async function withReplacedPrimary(options: Partial<HoldfastOptions> = {}): Promise<Stage> {
  const s = sharedStage();
  promote(s);
  const earlier = s.isolate();
  await s.clock.runUntil(earlier.discover());
  await s.clock.runUntil(earlier.query("select 0"));
  await s.clock.runUntil(earlier.close());
  // As an earlier release leaves the store: with roles, and without a decision.
  const endpoints = s.store.cluster.endpoints.map((one) => {
    const { decision: _, ...endpoint } = one;
    return endpoint;
  });
  s.store.cluster = { ...s.store.cluster, endpoints };
  return { ...s, db: s.isolate(options) };
}
