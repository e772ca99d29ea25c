import { expect, test } from "vitest";
import { startWorkerd } from "./workerd.ts";

test("spans, metrics and logs are emitted in workerd without Node's modules", async () => {
  const entry = new URL("telemetry-worker.ts", import.meta.url);
  await using place = await startWorkerd({ entry, nodeCompat: false });
  const told = await (await place.fetch("/")).json() as {
    readonly spans: readonly { readonly name: string; readonly attributes: object }[];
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
  expect(told.metrics).toContain("\nholdfast_endpoints_available 1\n");
  expect(told.lines.join("\n")).toContain('"message":"a was added"');
});
