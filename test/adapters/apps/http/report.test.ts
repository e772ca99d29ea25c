/** What the HTTP API prints of an internal error. */

import { format } from "node:util";
import { expect, test, vi } from "vitest";
import { holdfastApp } from "../../../../adapters/apps/http/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { CONTROLS, PRINTABLE } from "../../../support/controls.ts";

async function printedFor(thrown: unknown): Promise<unknown> {
  using printed = vi.spyOn(console, "error").mockImplementation(() => {});
  await using db = createHoldfast({ endpoints: [{ id: "a", connector: scripted() }] });
  const app = holdfastApp(db, { authorize: () => Promise.reject(thrown) });
  expect((await app.request("/stats")).status).toBe(500);
  return printed.mock.calls[0]?.[0];
}

test("an error that quotes a caller's text is printed with its stack, and without control characters", async () => {
  const text = format(await printedFor(new SyntaxError(`${CONTROLS}\nforged is not valid JSON`)));
  for (const line of text.split("\n")) expect(line).toMatch(PRINTABLE);
  expect(text).toMatch(/SyntaxError]?: a.*forged is not valid JSON\n +at .*report\.test\.ts/);
});

test("any other error is printed as it is", async () => {
  const thrown = new Error("no keys");
  thrown.cause = thrown;
  expect((await printedFor(thrown) as Error).cause).toBe(thrown);
});
