import { expect, test } from "vitest";
import {
  Failure,
  type Reply,
  rows,
  scripted,
} from "../../../../../adapters/connectors/scripted/mod.ts";
import { holdfastApp } from "../../../../../adapters/apps/http/mod.ts";
import { createHoldfast } from "../../../../../mod.ts";
import { createTokens } from "../fixture.ts";

const NO_SESSION = new Failure({
  origin: "client",
  phase: "connecting",
  code: "NO_SESSION",
  message: "It holds no transactions",
  connection: "usable",
});

test("a connector without transactions still returns NDJSON, limited by maxRows", async () => {
  const connector = scripted({
    answer: (text): Reply => /^begin/i.test(text) ? NO_SESSION : rows({ n: 1 }, { n: 2 }),
  });
  await using db = createHoldfast({ endpoints: [{ id: "a", connector }], alerts: false });
  const { tokens, entries } = await createTokens();
  const ask = async (maxRows: number): Promise<Response> =>
    await holdfastApp(db, { tokens: entries, limits: { maxRows } }).request("/query", {
      method: "POST",
      headers: { authorization: `Bearer ${tokens.write}`, accept: "application/x-ndjson" },
      body: JSON.stringify({ statement: "select n from t" }),
    });
  expect((await (await ask(2)).text()).split("\n")).toEqual([
    '{"fields":[{"name":"n","type":25}]}',
    '{"n":1}',
    '{"n":2}',
    '{"done":true,"rows":2,"servedBy":"a"}',
    "",
  ]);
  expect((await ask(1)).status).toBe(413);
});
