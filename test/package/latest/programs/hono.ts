import assert from "node:assert/strict";
import { hashToken, holdfastApp, holdfastMiddleware, newToken } from "holdfast/hono";
import { Hono } from "hono";
import { open } from "./database.ts";

await using db = open();
const token = newToken();
const tokens = [{ name: "latest", hash: await hashToken(token), scopes: ["read" as const] }];
const app = new Hono()
  .route("/db", holdfastApp(db, { tokens }))
  .use(holdfastMiddleware(db))
  .get("/", async (c) => c.json((await db.query("select 1 as one")).rows));

const post = (body: object) =>
  app.request("/db/query", {
    method: "POST",
    headers: { authorization: `Bearer ${token}` },
    body: JSON.stringify(body),
  });
const answer = await post({ statement: "select $1::int as n", params: [7] });
assert.deepEqual((await answer.json()).rows, [{ n: 7 }]);
assert.equal((await post({ statement: 7 })).status, 400);
assert.deepEqual(await (await app.request("/")).json(), [{ one: 1 }]);
