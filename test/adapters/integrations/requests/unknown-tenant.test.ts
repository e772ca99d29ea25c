import { AsyncLocalStorage } from "node:async_hooks";
import { EventEmitter, once } from "node:events";
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { Hono } from "hono";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { holdfastMiddleware, type SessionEnv } from "../../../../adapters/apps/http/middleware.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { type Holdfast, sessionMiddleware, sessionPerRequest } from "../../../../mod.ts";
import { as, missing, tenants } from "../../../system/tenants/tenants.ts";
import { express, listen, visible, webStream } from "./framework-apps.ts";

const [ALL, NONE, REFUSED] = ["50 tenants", "0 tenants", "USAGE"];
const LOCALE = { settings: { "app.locale": "de" } };
const HEADERS = { host: "shop.example", authorization: "ann", via: "visitor" };
const requestWith = (changes = {}) =>
  new Request("https://shop.example/", { headers: { ...HEADERS, ...changes } });
const forwarded = () => requestWith({ via: "gateway" });
const ofStranger = () => requestWith({ authorization: "bob" });
const codeOf = (error: { code: string }) => error.code;

describe.skipIf(missing)("a request that may be a tenant's subrequest", () => {
  const place = tenants();
  let db: Holdfast;
  beforeAll(() => void (db = place.open("direct")));
  afterAll(() => db.close());

  const look = () => visible(db).catch(codeOf);
  const handle = <T>(request: object, work: () => T, options: object = {}) =>
    sessionPerRequest(db, (_request: object) => work(), options)(request);
  const inDoubt = <T>(work: () => T) =>
    handle(requestWith(), () => handle(forwarded(), work), as("t1"));

  test("is told what to do", async () => {
    await expect(inDoubt(() => visible(db))).rejects.toMatchObject({
      code: REFUSED,
      executed: "no",
      message: expect.stringContaining("delete its Host header"),
    });
  });

  test.each(Object.entries<() => Promise<unknown>>({
    "a transaction": () => db.transaction(visible),
    "a new session": () => visible(db.session(LOCALE)),
    "holdfast/pg": () => new Pool(db).query("select 1"),
    "its own subrequest": () => handle(new Request("https://shop.example/"), look),
    "a second gateway": () => handle(requestWith({ via: "second" }), look),
  }))("is refused in %s", async (_name, call) => {
    expect(await inDoubt(call).catch(codeOf)).toBe(REFUSED);
  });

  test("is refused while its body streams", async () => {
    const { response } = await handle(requestWith(), async () => ({
      response: await handle(forwarded(), () => new Response(webStream(db))),
    }), as("t1"));
    expect(await response.text().then((text) => text.trim(), codeOf)).toBe(REFUSED);
  });

  test("is refused in a session that is not made the current one", async () => {
    const app = new Hono<SessionEnv>().use(holdfastMiddleware(db, { scope: false }))
      .get("/", async (c) => c.json([await look(), await visible(c.var.db).catch(codeOf)]));
    const response = await handle(requestWith(), () => app.fetch(forwarded()), as("t1"));
    expect(await response.json()).toEqual([REFUSED, REFUSED]);
  });

  test.each([
    [as("t1"), LOCALE, REFUSED],
    [as("t1"), { settings: { "app.tenant": "t2" } }, REFUSED],
    [{ settings: { search_path: "north" } }, { role: "member" }, REFUSED],
    [as("t1"), as("t2"), "t2"],
    [LOCALE, as("t2"), "t2"],
    [as("t1"), { role: "member" }, NONE],
    [as("t1"), { withoutTenant: true }, ALL],
    [{ withoutTenant: true }, {}, ALL],
    [{ settings: { application_name: "shop" } }, {}, ALL],
    [{}, {}, ALL],
  ])("in %j, with %j: %s", async (outer, inner, seen) => {
    expect(await handle(requestWith(), () => handle(forwarded(), look, inner), outer)).toBe(seen);
  });

  test("may choose its tenant later", async () => {
    expect(await inDoubt(() => handle(forwarded(), look, as("t2")))).toBe("t2");
    expect(await inDoubt(() => db.withSession(look, as("t2")))).toBe("t2");
  });

  test("is not refused at the wrapper where requests enter", async () => {
    const first = requestWith();
    const entry = sessionPerRequest(
      db,
      (request: Request): Promise<string> =>
        request === first ? handle(request, () => entry(ofStranger()), as("t1")) : look(),
    );
    expect(await entry(first)).toBe(ALL);
  });

  test("is refused as a copy of a Lambda event, but not as another invocation", async () => {
    const event = { version: "2.0", requestContext: { requestId: "1" }, headers: HEADERS };
    const headers = { ...HEADERS, via: "gateway" };
    const inner = [
      { ...event, headers },
      Object.assign(new IncomingMessage(new Socket()), { headers }),
      { ...event, headers, requestContext: { requestId: "2" } },
    ];
    expect(await handle(event, () => Promise.all(inner.map((one) => handle(one, look))), as("t1")))
      .toEqual([REFUSED, REFUSED, ALL]);
  });

  test("after the response is refused, unless it has other credentials", async () => {
    const later = await handle(requestWith(), () => AsyncLocalStorage.snapshot(), as("t1"));
    expect(await later(handle, forwarded(), look)).toBe(REFUSED);
    expect(await later(handle, new Request("https://shop.example/"), look, LOCALE)).toBe(REFUSED);
    expect(await later(handle, ofStranger(), look)).toBe(ALL);
  });

  test("is refused after the visitor has left, until the response ends", async () => {
    const visitor = new AbortController();
    const seen = new EventEmitter();
    const app = express();
    app.use(sessionMiddleware(db, as("t1") as object));
    app.use(async (_req, res) => {
      visitor.abort();
      await once(res, "close");
      const before = await handle(ofStranger(), look);
      res.end();
      seen.emit("both", before, await handle(ofStranger(), look));
    });
    fetch(await listen(app), { signal: visitor.signal }).catch(() => {});
    expect(await once(seen, "both")).toEqual([REFUSED, ALL]);
  });
});
