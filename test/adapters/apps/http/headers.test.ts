import { Hono } from "hono";
import { secureHeaders } from "hono/secure-headers";
import { expect, test } from "vitest";
import { safeHeaders, safeJson } from "../../../../adapters/apps/http/access/headers.ts";

const app = new Hono().use(safeHeaders())
  .get("/prebuilt", (c) => safeJson(c, "{}"))
  .get("/other", (c) => c.json({}));

async function headersOf(of: Pick<Hono, "request">, path: string): Promise<object> {
  return Object.fromEntries((await of.request(path)).headers);
}

test.each(["/prebuilt", "/other"])("%s has the headers of Hono's secureHeaders", async (path) => {
  const reference = new Hono().use(secureHeaders({
    xFrameOptions: "DENY",
    strictTransportSecurity: "max-age=15552000",
    contentSecurityPolicy: { defaultSrc: ["'none'"], frameAncestors: ["'none'"] },
  })).get("/", (c) => c.json({}, 200, { "Cache-Control": "no-store" }));
  expect(await headersOf(app, path)).toEqual(await headersOf(reference, "/"));
});

test("a header that the application's middleware has set stays", async () => {
  const outer = new Hono().use(async (c, next) => {
    c.header("x-request-id", "7");
    await next();
  }).route("/db", app);
  expect(await headersOf(outer, "/db/prebuilt"))
    .toEqual({ ...await headersOf(app, "/other"), "x-request-id": "7" });
});
