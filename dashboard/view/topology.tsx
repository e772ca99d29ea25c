/**
 * The list of endpoints, with the primary at the top.
 *
 * @module
 */

import type { JSX } from "preact";
import type { EndpointStats, Stats } from "../../mod.ts";
import type { DashboardState } from "../feed/state.ts";
import { EndpointRow } from "./endpoint-row.tsx";
import type { AdminControls } from "./admin-controls.ts";

export interface TopologyProps {
  readonly state: DashboardState;
  readonly stats: Stats;
  /** `undefined` if the token lacks the `admin` scope. */
  readonly admin: AdminControls | undefined;
}

export function Topology({ state, stats, admin }: TopologyProps): JSX.Element {
  return (
    <section class="topology">
      <header class="bar">
        <h2>Endpoints</h2>
        {admin?.canAdd && (
          <button type="button" onClick={() => admin.confirm({ kind: "add" })}>Add endpoint</button>
        )}
      </header>
      <p class="none">Score, queries, latency and pool refer to this process.</p>
      <div class="columns" aria-hidden="true">
        {["", "State", "Score", "Queries per second", "Latency, p95", "Pool", "Lag", ""]
          .map((name, index) => <span key={index}>{name}</span>)}
      </div>
      <ul class="endpoints">
        {inOrder(stats).map((endpoint) => (
          <EndpointRow
            key={endpoint.id}
            endpoint={endpoint}
            state={state}
            stats={stats}
            admin={admin}
          />
        ))}
      </ul>
    </section>
  );
}

/** The primary first, then the other endpoints in their configured order. */
function inOrder({ endpoints, primary }: Stats): readonly EndpointStats[] {
  return endpoints.toSorted((a, b) => Number(b.id === primary) - Number(a.id === primary));
}
