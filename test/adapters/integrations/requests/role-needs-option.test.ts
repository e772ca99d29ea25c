/** A call that loses a session with a role would run as the login, so such a session needs `requireTenant`. */

import { Hono } from "hono";
import { describe, expect, test } from "vitest";
import { holdfastMiddleware } from "../../../../adapters/apps/http/middleware.ts";
import { type Holdfast, sessionMiddleware, sessionPerRequest } from "../../../../mod.ts";
import { as, missing, NOBODY, tenants, WHO } from "../../../system/tenants/tenants.ts";

const REFUSED = { code: "USAGE", message: expect.stringContaining("requireTenant: []") };
const NO_OPTION = { requireTenant: undefined as never };

type Handler = () => Promise<Response>;
const behind = (middleware: ReturnType<typeof holdfastMiddleware>, handler: Handler) => {
  const app = new Hono().use(middleware).get("/", handler).onError((error) =>
    Promise.reject(error)
  );
  return async () => await app.request("/");
};
const WRAPPERS = Object.entries<(db: Holdfast, options: object, handler: Handler) => Handler>({
  sessionPerRequest: (db, options, handler) => sessionPerRequest(db, handler, options),
  sessionMiddleware: (db, options, handler) => behind(sessionMiddleware(db, options), handler),
  holdfastMiddleware: (db, options, handler) => behind(holdfastMiddleware(db, options), handler),
});

describe.skipIf(missing)("a session with a role", () => {
  const place = tenants();
  const who = (db: Holdfast) => async () => Response.json((await db.query(WHO)).rows);

  test.each([
    { role: "member" },
    { settings: { ROLE: "member" } },
    { settings: { session_authorization: "member" } },
    { role: "member", withoutTenant: true },
  ])("%j is refused before its work, and when a wrapper is made", async (options) => {
    await using db = place.open("direct", NO_OPTION);
    await expect(db.withSession(() => expect.unreachable(), options)).rejects.toMatchObject(
      REFUSED,
    );
    for (const [, wrap] of WRAPPERS) {
      expect(() => wrap(db, options, who(db))).toThrow(expect.objectContaining(REFUSED));
    }
  });

  describe.each(WRAPPERS)("%s", (_name, wrap) => {
    test("refuses a role function when it is made", async () => {
      await using db = place.open("direct", NO_OPTION);
      expect(() => wrap(db, { role: () => "member" }, who(db))).toThrow("requireTenant");
    });

    test("refuses at the first request what it cannot know before", async () => {
      await using db = place.open("direct", NO_OPTION);
      const lazy = new Proxy({} as Holdfast, {
        get(_empty, name) {
          const member = Reflect.get(db, name);
          return typeof member === "function" ? member.bind(db) : member;
        },
      });
      const ofSettings = wrap(db, { settings: () => ({ role: "member" }) }, who(db));
      await expect(ofSettings()).rejects.toMatchObject(REFUSED);
      await expect(wrap(lazy, as("t1"), who(db))()).rejects.toMatchObject(REFUSED);
    });

    test("drops no role that is misspelt, in a promise or of a class", async () => {
      await using db = place.open("direct");
      for (const options of [{ rolle: "member" }, Promise.resolve(as("t1"))]) {
        expect(() => wrap(db, options, who(db))).toThrow(
          expect.objectContaining({ code: "OPTION" }),
        );
      }
      const inherited = wrap(db, Object.create(as("t1")), who(db));
      expect(await (await inherited()).json()).toEqual([{ role: "member", tenant: "t1" }]);
    });

    test("needs no option for settings alone", async () => {
      await using db = place.open("direct", NO_OPTION);
      const settings = { "app.tenant": "t1", search_path: ["north"] };
      expect(await (await wrap(db, { settings }, who(db))()).json()).toMatchObject([
        { tenant: "t1" },
      ]);
    });
  });

  test("needs no option where calls name their session", async () => {
    await using db = place.open("direct", NO_OPTION);
    const expected = [{ role: "member", tenant: "t1" }];
    expect((await db.session(as("t1")).query(WHO)).rows).toEqual(expected);
    const app = new Hono().use(
      holdfastMiddleware(db, { role: "member", settings: { "app.tenant": "t1" }, scope: false }),
    )
      .get("/", async (c) => c.json((await c.var.db.query(WHO)).rows));
    expect(await (await app.request("/")).json()).toEqual(expected);
  });

  test.each([
    ["role", { code: "USAGE" }],
    ["app.tenant", { code: "USAGE" }],
    [[], { rows: NOBODY }],
  ])("with requireTenant: %j, an abort listener gets %j", async (requireTenant, expected) => {
    await using db = place.open("direct", { requireTenant });
    const visitor = new AbortController(), outcome = Promise.withResolvers();
    await db.withSession(() => {
      visitor.signal.addEventListener("abort", () => {
        db.query(WHO).then(outcome.resolve, outcome.resolve);
      });
    }, as("t1"));
    visitor.abort();
    expect(await outcome.promise).toMatchObject(expected);
  });
});
