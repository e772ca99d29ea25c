/**
 * The overview of the process that answers: charts of the query rate and the latency, and totals.
 *
 * @module
 */

import type { JSX } from "preact";
import type { Stats } from "../../mod.ts";
import { type DashboardState, spanOf } from "../feed/state.ts";
import { count, duration, short, whole } from "../text/numbers.ts";
import { Facts } from "./facts.tsx";
import { axisMaxFor, type Series, TimeAxis, Trend } from "./trend.tsx";

export function Overview({ state, stats }: { state: DashboardState; stats: Stats }): JSX.Element {
  const { total, buffer, alerts } = stats;
  return (
    <section class="overview" aria-label="Overview">
      <Chart
        title="Queries of this process"
        value={short(state.samples.at(-1)?.perSecond ?? 0)}
        unit="per second"
        state={state}
        lines={[(sample) => sample.perSecond]}
        format={short}
      />
      <Chart
        title="Latency of this process"
        value={total.p95Ms > 0 ? duration(total.p95Ms) : "–"}
        unit={`p95${total.p50Ms > 0 ? ` · ${duration(total.p50Ms)} median` : ""}`}
        state={state}
        lines={[(sample) => sample.p95Ms, (sample) => sample.p50Ms]}
        format={duration}
      />
      <Facts
        title="Counters of this process"
        facts={{
          "Running": count(stats.running, "call"),
          "Waiting": total.waiting + buffer.waiting,
          "Connections": total.connections,
          "Failed calls": whole(stats.failedCalls),
          "Retry budget": whole(stats.retryBudget),
          "Last wait for a primary": buffer.lastPauseMs > 0 ? duration(buffer.lastPauseMs) : "",
          "Alerts delivered": alerts.delivered || "",
          "Alerts not delivered": alerts.failed || "",
        }}
      />
    </section>
  );
}

interface ChartProps {
  readonly title: string;
  readonly value: string;
  readonly unit: string;
  readonly state: DashboardState;
  readonly lines: readonly Series[];
  readonly format: (value: number) => string;
}

function Chart({ title, value, unit, state, lines, format }: ChartProps): JSX.Element {
  const top = axisMaxFor(state, lines);
  return (
    <div>
      <h2>{title}</h2>
      <p class="figure">
        <strong>{value}</strong> <span class="none">{unit}</span>
      </p>
      <p class="axis" aria-hidden="true">{format(top)}</p>
      <div class="plot">
        <Trend state={state} lines={lines} top={top} />
      </div>
      <TimeAxis spanMs={spanOf(state)} />
    </div>
  );
}
