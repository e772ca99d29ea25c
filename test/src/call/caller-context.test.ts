/** The `fetch` of each HTTP connector runs in the asynchronous context of the call that it sends. */

import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { type Connector, createHoldfast, type Holdfast } from "../../../mod.ts";

type Fetch = (url: string, init: { readonly body?: unknown }) => Promise<Response>;

const request = new AsyncLocalStorage<string>();
const EMPTY = { fields: [], rows: [], rowsAffected: 0, primary: true, result: {}, session: {} };
const url = "https://db.invalid";

function open(connector: Connector): Holdfast {
  const endpoints = [{ id: "main", role: "primary", connector } as const];
  return createHoldfast({ endpoints, pool: { min: 0, max: 1 }, alerts: false });
}

test.each<[string, (fetch: Fetch) => Connector]>([
  ["neon", (fetch) => neon({ url: "postgres://a:b@db.invalid/c", sqlUrl: url, fetch })],
  ["planetscale", (fetch) => planetscale({ url: "mysql://a:b@db.invalid/c", fetch })],
  ["remote", (fetch) => remote({ url, token: "t", fetch })],
])("%s: calls that wait for a connection", async (_, connectorWith) => {
  const seen: string[] = [];
  await using db = open(connectorWith((_url, { body }) => {
    const user = /from notes_(\w+)/.exec(String(body))?.[1];
    if (user !== undefined) seen.push(`${user} ${request.getStore()}`);
    return Promise.resolve(Response.json(EMPTY));
  }));
  await Promise.all(
    ["ann", "bob", "cy"].map((user) =>
      request.run(user, () => db.query(`select * from notes_${user}`))
    ),
  );
  expect(seen).toEqual(["ann ann", "bob bob", "cy cy"]);
});

test("remote: credentials that a fetch function adds for one caller open no circuit", async () => {
  const error = { code: "UNAUTHENTICATED", message: "Unknown token", executed: "no" };
  const fetch: Fetch = () =>
    Promise.resolve(
      request.getStore() ? Response.json(EMPTY) : Response.json({ error }, { status: 401 }),
    );
  await using db = open(remote({ url, token: "t", fetch }));
  for (let n = 0; n < 12; n++) {
    await expect(db.query("select 1")).rejects.toMatchObject({ code: "UNAVAILABLE" });
  }
  expect(await request.run("ann", () => db.query("select 1"))).toMatchObject({ attempts: 1 });
});
