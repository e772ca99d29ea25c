/**
 * Shows one endpoint: as a table row on a wide screen, as a card on a phone.
 *
 * @module
 */

import type { ComponentChildren, JSX } from "preact";
import { useRef } from "preact/hooks";
import { roleOf } from "../../adapters/shared/api-format/servers.ts";
import type { EndpointStats, Stats } from "../../mod.ts";
import type { DashboardState } from "../feed/state.ts";
import { adviceFor, CIRCUITS, statusOf } from "../text/status.ts";
import { duration, short, whole } from "../text/numbers.ts";
import { EndpointMenu } from "./endpoint-menu.tsx";
import { StatusIcon } from "./icons.tsx";
import type { AdminControls } from "./admin-controls.ts";
import { axisMaxFor, type Series, Trend } from "./trend.tsx";

export interface EndpointRowProps {
  readonly endpoint: EndpointStats;
  readonly state: DashboardState;
  readonly stats: Stats;
  readonly admin: AdminControls | undefined;
}

/** The reasons for a slightly lower health score appear only after this delay, or brief dips would shift the rows. */
const REASONS_DELAY_MS = 3_000;
const POOR_SCORE = 70;

export function EndpointRow({ endpoint, state, stats, admin }: EndpointRowProps): JSX.Element {
  const { tone, label } = statusOf(endpoint);
  const { samples, at } = state;
  const trend = (of: "perSecond" | "p95Ms"): JSX.Element => {
    const lineOf = ({ id }: EndpointStats): Series => (sample) => sample.endpoints[id]?.[of];
    // All rows have the same y-axis, so that their charts are comparable.
    const top = axisMaxFor(state, stats.endpoints.map(lineOf));
    return <Trend state={state} lines={[lineOf(endpoint)]} top={top} />;
  };
  const healthyAt = useRef(at);
  if (endpoint.because.length === 0) healthyAt.current = at;
  const showsReasons = endpoint.score < POOR_SCORE || at - healthyAt.current >= REASONS_DELAY_MS;
  const advice = adviceFor(endpoint);
  const isPrimary = endpoint.id === stats.primary;
  return (
    <li
      class={`endpoint ${tone}${
        isPrimary || endpoint.disputed ? " primary" : endpoint.role === "replica" ? " follows" : ""
      }`}
    >
      <div class="name">
        <h3>{endpoint.id}</h3>
        <p>{[roleOf(endpoint), ...labelsOf(endpoint)].join(" · ")}</p>
        {endpoint.address !== undefined && <p class="address">{endpoint.address}</p>}
      </div>
      <dl>
        <Fact name="State" of="state">
          <StatusIcon tone={tone} /> <strong>{label}</strong>
          <small>{CIRCUITS[endpoint.circuit]}</small>
        </Fact>
        <Fact name="Score" of="score">
          <strong>{whole(endpoint.score)}</strong>
          <meter
            max={100}
            low={POOR_SCORE}
            optimum={100}
            value={endpoint.score}
            aria-hidden="true"
          />
        </Fact>
        <Fact name="Queries per second" of="rate">
          {trend("perSecond")}
          <span>{short(samples.at(-1)?.endpoints[endpoint.id]?.perSecond ?? 0)}</span>
        </Fact>
        <Fact name="Latency, p95" of="rate">
          {trend("p95Ms")}
          <span>{endpoint.p95Ms > 0 ? duration(endpoint.p95Ms) : "–"}</span>
        </Fact>
        <Fact name="Pool" of="pool">
          <Pool pool={endpoint.pool} />
        </Fact>
        <Fact name="Lag" of="lag">{lagOf(endpoint)}</Fact>
      </dl>
      {admin && <EndpointMenu endpoint={endpoint} stats={stats} admin={admin} />}
      {endpoint.because.length > 0 && showsReasons && (
        <ul class="reasons" aria-label={`Why ${endpoint.id} has a lower health score`}>
          {endpoint.because.map((reason) => <li key={reason}>{reason}</li>)}
        </ul>
      )}
      {advice !== undefined && <p class="advice">{advice}</p>}
    </li>
  );
}

/** Labels for the endpoint's configuration: tags, read-only access, and a weight other than 1. */
function labelsOf({ access, weight, tags }: EndpointStats): readonly string[] {
  return [
    ...Object.values(tags).map(String),
    ...access === "readOnly" ? ["read-only"] : [],
    ...weight === 1 ? [] : [`weight ${short(weight)}`],
  ];
}

function lagOf({ role, disputed, lagMs }: EndpointStats): ComponentChildren {
  if (role === "primary" || disputed) return <span class="none">–</span>;
  return lagMs === undefined ? <span class="none">unknown</span> : duration(lagMs);
}

function Fact(
  { name, of, children }: { name: string; of: string; children: ComponentChildren },
): JSX.Element {
  return (
    <div class={of}>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** Shows the pool's slots in use, its limit, its open connections and its waiting calls. */
function Pool({ pool }: { pool: EndpointStats["pool"] }): JSX.Element {
  const { inUse, size, limit, waiting } = pool;
  return (
    <>
      <span>
        {inUse} of {limit} in use
      </span>
      <small>
        {size} open{waiting > 0 && <b>, {waiting} waiting</b>}
      </small>
    </>
  );
}
