/**
 * What tells people, in workerd without Node's modules: a call's span, the numbers and a log line.
 *
 * @module
 */

import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { toLog } from "../../../adapters/telemetry/log/mod.ts";
import { toOpenTelemetry } from "../../../adapters/telemetry/opentelemetry/mod.ts";
import { prometheusText } from "../../../adapters/telemetry/prometheus/mod.ts";
import { createHoldfast } from "../../../mod.ts";

const spans = new InMemorySpanExporter();
const tracerProvider = new TracerProvider({
  spanProcessors: [new SimpleSpanProcessor({ exporter: spans })],
});
const lines: string[] = [];
const db = createHoldfast({
  endpoints: [{ id: "a", role: "primary", connector: scripted() }],
  tracer: toOpenTelemetry({ tracerProvider }),
  observer: toLog({ write: (line) => lines.push(line) }),
});

export default {
  async fetch(
    _request: Request,
    _env: unknown,
    ctx: { waitUntil(work: Promise<unknown>): void },
  ): Promise<Response> {
    const session = db.session({ ctx });
    await session.transaction((tx) => tx.query("select a from t"));
    db.addEndpoint({ id: "b", role: "replica", connector: scripted({ role: "replica" }) });
    return Response.json({
      spans: spans.getFinishedSpans()
        .map(({ name, attributes, startTime }) => ({ name, attributes, second: startTime[0] })),
      metrics: prometheusText(db.stats()),
      lines,
    });
  },
};
