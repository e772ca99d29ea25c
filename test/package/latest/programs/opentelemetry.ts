// Without OpenTelemetry's SDK: for a while after each release of the API, npm refuses to install the newest of both.

import assert from "node:assert/strict";
import { type Attributes, ProxyTracerProvider, trace } from "@opentelemetry/api";
import { toOpenTelemetry } from "holdfast/opentelemetry";
import { open } from "./database.ts";

const started: Attributes[] = [];
const silent = new ProxyTracerProvider().getTracer("silent");
trace.setGlobalTracerProvider({
  getTracer: () => ({
    startActiveSpan: silent.startActiveSpan.bind(silent),
    startSpan(name, options, context) {
      started.push(options?.attributes ?? {});
      return silent.startSpan(name, options, context);
    },
  }),
});
await using db = open({ tracer: toOpenTelemetry() });
await db.query("select count(*) from notes");
assert.equal(started[0]?.["db.system.name"], "postgresql");
