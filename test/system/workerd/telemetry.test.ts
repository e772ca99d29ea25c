import { expect, test } from "vitest";
import type { LogLine } from "../../../adapters/telemetry/log/mod.ts";
import { startWorkerd } from "./workerd.ts";

test("spans, metrics and logs are emitted in workerd without Node's modules", async () => {
  const entry = new URL("telemetry-worker.ts", import.meta.url);
  await using place = await startWorkerd({ entry, nodeCompat: false });
  const told = await (await place.fetch("/")).json() as {
    readonly spans: readonly {
      readonly name: string;
      readonly attributes: object;
      readonly second: number;
    }[];
    readonly metrics: string;
    readonly lines: readonly string[];
  }; // the worker's
  expect(told.spans.map(({ name }) => name)).toEqual([
    "begin",
    "select t",
    "commit",
    "transaction",
  ]);
  expect(told.spans[1]?.attributes).toMatchObject({ "db.query.summary": "select t" });
  expect(told.metrics).toContain("\nholdfast_endpoints_available 2\n");
  const lineOf = (message: string): LogLine | undefined =>
    told.lines.map((line) => JSON.parse(line) as LogLine).find((one) => one.message === message);
  expect(lineOf("a was added"), "in global scope").toMatchObject({ level: "info" });
  expect(lineOf("a was added"), "in global scope").not.toHaveProperty("time");
  expect(lineOf("b was added")?.time, "in a request").toMatch(/^2\d{3}-/);
  for (const { second } of told.spans) expect(new Date(second * 1_000).toISOString()).toMatch(/^2/);
});
