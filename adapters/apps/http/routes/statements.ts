/**
 * The routes that run a single statement.
 *
 * @module
 */

import type { QueryOptions, Session } from "../../../../mod.ts";
import type { QueryBody } from "../../../shared/api-format/statement.ts";
import { BOOKMARK_HEADER } from "../../../integrations/requests/bookmark-carrier.ts";
import { refuseUnlisted } from "../access/allowed-statements.ts";
import type { HttpApi, RouteApp, RouteContext } from "../http-api.ts";
import { toProblem } from "../refusal.ts";
import { runOne } from "../results/run-statements.ts";
import { querySchema, resultSchema } from "../schemas/statement.ts";
import { type RouteRequest, serve } from "../serve.ts";
import { sessionOf } from "../session-of.ts";
import { acceptsNdjson, ndjsonResponse } from "../stream/json-lines.ts";
import { jsonResponse } from "../stream/text.ts";
import { exchangeOf } from "../../../integrations/requests/frameworks.ts";
import { inRequest } from "../../../integrations/requests/same-request.ts";
import { formatOf, readParameters, withArrayTypes } from "../values/request-values.ts";

const REFUSALS = [409, 503, 504];

/** Adds `POST /query` and `POST /execute`. */
export function addStatements(app: RouteApp, api: HttpApi): void {
  serve<QueryBody>(app, api, {
    method: "post",
    path: "/query",
    scope: "read",
    summary: "Run one statement on a replica or the primary",
    description:
      "Reads follow the read preference, and other statements go to the primary. With a `read` token the " +
      "statement runs in a read-only transaction. With `Accept: application/x-ndjson` the result is streamed " +
      'as JSON lines: `{"fields":[…]}`, each row, and `{"done":true,…}` or `{"error":…}`.',
    body: querySchema,
    response: { description: "The statement's result", schema: resultSchema },
    refusals: REFUSALS,
  }, (call) => handleStatement(api, call, "query"));
  serve<QueryBody>(app, api, {
    method: "post",
    path: "/execute",
    scope: "write",
    summary: "Run one statement on the primary",
    body: querySchema,
    response: { description: "The statement's result", schema: resultSchema },
    refusals: REFUSALS,
  }, (call) => handleStatement(api, call, "execute"));
}

async function handleStatement(
  api: HttpApi,
  call: RouteRequest<QueryBody>,
  method: "query" | "execute",
): Promise<Response> {
  const { c, caller } = call;
  refuseUnlisted(api, caller, [call.body]);
  const session = await openSession(api, c);
  const run = { api, caller, session, values: formatOf(call.body) };
  const body = { ...call.body, ...(await readParameters(run, [call.body], call.reservation))[0] };
  const options = optionsOf(body, api.limits.timeoutMs);
  const whole = (own: HttpApi) =>
    withBookmark(c, session, runOne({ ...run, api: own }, body, options, method));
  if (method === "query" && acceptsNdjson(c)) {
    const setBookmark = () => setBookmarkHeader(c, session);
    const streamed = optionsOf(body, api.limits.streamMs);
    return await ndjsonResponse(call, { ...run, body, options: streamed, whole, setBookmark });
  }
  const { result, limit } = await whole(api);
  const [described = result] = await withArrayTypes(run, [result]);
  return jsonResponse(api, call, limit.body(described));
}

/** The query options in the body, with the timeout capped at `maxMs`. */
function optionsOf(body: QueryBody, maxMs: number): QueryOptions {
  const { statement: _, params: __, typed: ___, timeoutMs = maxMs, ...options } = body;
  return { ...options, timeoutMs: Math.min(timeoutMs, maxMs) };
}

/**
 * Opens the request's session. If the caller sent a bookmark (the replication position of its earlier writes), the
 * session's reads see those writes. The session's calls are aborted when the caller disconnects, and leave nothing
 * in their database sessions.
 */
export async function openSession({ db, isolate }: HttpApi, c: RouteContext): Promise<Session> {
  const open = () => Promise.resolve(sessionOf(db, c, c.req.header(BOOKMARK_HEADER)));
  // The current session may be another request's.
  const session = await inRequest(db, { hasSettings: false }, exchangeOf([c]), open);
  return session["~withDefaults"]({ ...session["~defaults"], isolate });
}

/**
 * Returns the session's bookmark, and adds it to a response that has not begun. Getting a bookmark may cost a query on the
 * primary, so the caller must opt in by sending the bookmark header, which may be empty.
 */
async function setBookmarkHeader(c: RouteContext, session: Session): Promise<string | undefined> {
  if (c.req.header(BOOKMARK_HEADER) === undefined) return undefined;
  // The statement has already succeeded, so a failure to get the bookmark must not fail the request.
  const bookmark = await session["~bookmarkIfAvailable"]().catch(() => undefined);
  if (bookmark !== undefined && !c.finalized) c.header(BOOKMARK_HEADER, bookmark);
  return bookmark;
}

/** Awaits statements, and sets the bookmark if they took effect. They may have, although their result is refused. */
export async function withBookmark<T>(
  c: RouteContext,
  session: Session,
  running: Promise<T>,
): Promise<T> {
  try {
    const result = await running;
    await setBookmarkHeader(c, session);
    return result;
  } catch (error) {
    if (toProblem(error).problem.executed === "yes") await setBookmarkHeader(c, session);
    throw error;
  }
}
