import { expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { webRuntime } from "../../../adapters/shared/runtimes/web.ts";
import { Failure } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { CONTROLS, PRINTABLE } from "../../support/controls.ts";

test("a warning escapes the control characters of an endpoint's id and of a server's message", async () => {
  const refusal = {
    origin: "server",
    phase: "connecting",
    code: "28P01",
    connection: "broken",
  } as const;
  const connect = () => Promise.reject(new Failure({ ...refusal, message: CONTROLS }));
  const warning = Promise.withResolvers<string>();
  await using db = createHoldfastOn({ ...webRuntime, warn: warning.resolve }, {
    endpoints: [{ id: `a\x1b[2J\u202e`, connector: Object.assign(scripted(), { connect }) }],
  });
  await expect(db.query("select 1")).rejects.toMatchObject({ executed: "no" });
  expect(await warning.promise).toMatch(PRINTABLE);
});
