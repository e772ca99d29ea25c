/**
 * Serves the dashboard page.
 *
 * @module
 */

import { routePath } from "hono/route";
import { PAGE, PAGE_POLICY } from "../dashboard/page.ts";
import type { HttpApi, RouteApp, RouteContext } from "../http-api.ts";
import { serve } from "../serve.ts";

/** Adds `GET /`. */
export function addDashboard(app: RouteApp, api: HttpApi): void {
  serve(app, api, {
    method: "get",
    path: "/",
    scope: "nothing",
    summary: "The dashboard: a page that contains no data and asks for a token",
    response: { description: "The page", type: "text/html" },
  }, ({ c }) => showPage(c));
  // An app mounted at `/db` is also requested as `/db/`, which Hono treats as a different path.
  app.use(async (c, next) => {
    const depth = routePath(c).split("/").length;
    const isRoot = c.req.path.endsWith("/") && c.req.path.split("/").length === depth;
    if (c.req.method !== "GET" || !isRoot) return await next();
    return showPage(c);
  });
}

function showPage(c: RouteContext): Response {
  return c.html(PAGE, 200, { "Content-Security-Policy": PAGE_POLICY });
}
