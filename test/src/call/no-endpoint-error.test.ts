import { expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { caught, server, soloStage } from "../../support/stage/mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { WORDING } from "../../support/wording.ts";

test("a single unreachable endpoint without a declared role reports only the connect error", async () => {
  const runtime = virtualRuntime(7);
  const a = server(runtime.clock, "primary");
  a.die();
  const db = createHoldfastOn(runtime, {
    endpoints: [{ id: "a", connector: a }],
    buffer: { windowMs: 0 },
  });
  const error = await runtime.clock.runUntil(caught(db.query("select 1")));
  expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
  expect(error.message).toMatch(/^Endpoint "a": /);
  expect(error.message).not.toContain(WORDING.rolesAreUnknown);
});

test("close() ends a call that waits for an endpoint with a ClosedError", async () => {
  const s = soloStage({ closeTimeoutMs: 100 });
  await s.clock.runUntil(s.db.query("select 1"));
  s.a.die();
  const waiting = caught(s.db.query("select 1"));
  await s.clock.advance(1_000);
  await s.clock.runUntil(s.db.close());
  expect(await s.clock.runUntil(waiting)).toMatchObject({ code: "CLOSED", executed: "no" });
});
