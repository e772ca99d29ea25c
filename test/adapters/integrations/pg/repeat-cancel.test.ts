import { expect, test } from "vitest";
import {
  cancelledProcess,
  repeatCancel,
} from "../../../../adapters/integrations/pg/client-group.ts";

test.each([
  ["select pg_cancel_backend(41)", [], 41],
  ["SELECT pg_catalog.pg_cancel_backend( $1 )", ["41"], 41],
  ["select pg_cancel_backend(pid) from pg_stat_activity", [], undefined],
  ["select pg_cancel_backend($1)", [], undefined],
])("cancelledProcess() of %s with values %o is %s", (text, values, processId) => {
  expect(cancelledProcess(text, values)).toBe(processId);
});

test("a cancel is sent again while the same statement runs", async () => {
  const running = new Map([[41, { text: "first" }]]);
  const sent: unknown[] = [];
  await repeatCancel(running, 41, (_, [processId]) => {
    sent.push(processId);
    // The client's next statement begins.
    if (sent.length === 2) running.set(41, { text: "second" });
    return sent.length === 1 ? Promise.reject(new Error("no connection")) : Promise.resolve();
  });
  expect(sent).toEqual([41, 41]);
});

test("a cancel is not repeated for a backend that runs no statement of this client", async () => {
  const sent: unknown[] = [];
  await repeatCancel(new Map(), 41, (text) => Promise.resolve(sent.push(text)));
  expect(sent).toEqual([]);
});
