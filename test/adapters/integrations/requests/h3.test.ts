/** The handlers of h3, which Nuxt and Nitro use, need not return a `Response`. */

import * as two from "h3";
import * as one from "h3-1";
import { describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { sessionPerRequest } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { listen } from "./framework-apps.ts";
import { pausedReplica } from "./paused-replica.ts";

type Handler = (event: never) => unknown;
type Send = (init: RequestInit) => Promise<Response> | Response;

const ADDRESS = "https://shop.example/";
const appOf = (handler: Handler) => one.createApp().use(one.defineEventHandler(handler as never));

const SERVERS = [{
  name: "h3 1 on node:http",
  h3: one,
  start: async (handler: Handler): Promise<Send> => {
    const url = await listen(one.toNodeListener(appOf(handler)));
    return (init) => fetch(url, { ...init, redirect: "manual" });
  },
}, {
  name: "h3 1 on the Fetch API",
  h3: one,
  start: (handler: Handler): Send => (init) =>
    one.toWebHandler(appOf(handler))(new Request(ADDRESS, init)),
}, {
  name: "h3 2",
  h3: two,
  start: (handler: Handler): Send => (init) =>
    new two.H3().all("/", handler as never).request(ADDRESS, init),
}];

describe.skipIf(whyNoCluster())("the bookmark cookie", () => {
  const urls = pausedReplica();

  describe.each(SERVERS)("of $name", ({ h3, start }) => {
    /** POST writes and then responds; GET tells whether it sees a write. */
    async function serve(respond: Handler): Promise<Send> {
      const db = connect(urls(), { readPreference: "secondary" });
      onTestFinished(() => db.close());
      await db.discover();
      return await start(sessionPerRequest(db, async (event: { method: string }) => {
        if (event.method === "GET") return (await db.query("select exists (table orders)")).rows;
        await db.query("insert into orders values (1)");
        h3.setCookie(event as never, "theme", "dark");
        return await respond(event as never);
      }));
    }

    test.each<[string, Handler, string]>([
      ["an object", () => ({ saved: true }), '{"saved":true}'],
      ["an object with a statusCode", () => ({ statusCode: 1 }), '{"statusCode":1}'],
      ["null", () => null, ""],
      ["a Response", () => new Response("saved"), "saved"],
      [
        "a redirect",
        (event) => h3 === one ? one.sendRedirect(event, "/next") : two.redirect("/next"),
        expect.stringContaining("/next"),
      ],
    ])("comes with %s", async (_, respond, body) => {
      const send = await serve(respond);
      const written = await send({ method: "POST" });
      expect(await written.text()).toEqual(body);
      const cookies = written.headers.getSetCookie().map((text) => text.split(";")[0] ?? "").sort();
      expect(cookies).toEqual([expect.stringMatching(/^__Host-holdfast-bookmark=/), "theme=dark"]);
      expect(await (await send({})).json()).toEqual([{ exists: false }]);
      const next = await send({ headers: { cookie: cookies.join("; ") } });
      expect(await next.json()).toEqual([{ exists: true }]);
    });

    test("does not hold back the response to an error", async () => {
      const send = await serve(() => {
        throw h3 === one ? one.createError({ status: 409 }) : new two.HTTPError({ status: 409 });
      });
      const failed = await send({ method: "POST" });
      expect([failed.status, await failed.text()]).toEqual([409, expect.stringContaining("409")]);
    });
  });
});
