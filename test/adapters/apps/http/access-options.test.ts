/** The options that limit a caller are applied or refused. */

import { expect, test } from "vitest";
import { hashToken, holdfastApp, type HttpApiOptions } from "../../../../adapters/apps/http/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { refusedPaths } from "../../../support/problems.ts";

const CALLER = { name: "reports", scopes: ["write"] } as const;
const open = () => createHoldfast({ endpoints: [{ id: "a", connector: scripted() }] });

async function statusWith(options: object): Promise<number> {
  await using db = open();
  const app = holdfastApp(db, { authorize: () => CALLER, report() {}, ...options });
  const { status } = await app.request("/execute", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ statement: "delete from notes" }),
  });
  return status;
}

test.each(["expires", "role", "statements"])("a token's %s is refused", async (key) => {
  await using db = open();
  const tokens = [{ ...CALLER, hash: await hashToken("secret"), [key]: "x" }];
  expect(refusedPaths(() => holdfastApp(db, { tokens }))).toEqual([`options.tokens[0].${key}`]);
});

test("one string is refused as the allowed statements, because each of its parts would pass", async () => {
  await using db = open();
  const options = { statements: "delete from notes where id = $1" } as object as HttpApiOptions;
  expect(refusedPaths(() => holdfastApp(db, options))).toEqual(["options.statements"]);
});

test("an asynchronous function allows no statement", async () => {
  expect(await statusWith({ statements: () => true })).toBe(200);
  expect(await statusWith({ statements: () => Promise.resolve(false) })).toBe(500);
});

test("a caller of authorize() is refused after its expiresAt", async () => {
  const until = (expiresAt: number) => statusWith({ authorize: () => ({ ...CALLER, expiresAt }) });
  expect(await until(Date.now() + 3_600_000)).toBe(200);
  expect(await until(Date.now() - 1)).toBe(401);
});
