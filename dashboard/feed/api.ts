/**
 * The page's client for the HTTP API. URLs are relative to the page, because the app may be mounted under a path.
 *
 * @module
 */

import type { ProblemBody } from "../../adapters/shared/api-format/problem.ts";

/** The token's name and scopes, from `GET /whoami`. */
export interface TokenIdentity {
  readonly name: string;
  readonly scopes: readonly string[];
}

/** An error response of the HTTP API. */
export class ResponseError extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Sends requests to the HTTP API with one token. */
export interface DashboardApi {
  /** @throws a {@link ResponseError} for an error status, or a `TypeError` for a network failure */
  readonly request: (route: string, init?: RequestInit) => Promise<Response>;
  /** Sends `body` as JSON, and returns the parsed response. */
  readonly sendJson: <T>(method: "POST" | "DELETE", route: string, body?: unknown) => Promise<T>;
}

/** Appends the route to the page's path. A plain relative URL would resolve differently under `/db` and `/db/`. */
function urlOf(route: string): string {
  return `${location.pathname.replace(/\/+$/, "")}/${route}`;
}

/** Creates a client for the HTTP API that served this page. */
export function createApi(token: string): DashboardApi {
  const request: DashboardApi["request"] = async (route, init = {}) => {
    const headers = new Headers(init.headers);
    headers.set("authorization", `Bearer ${token}`);
    const response = await fetch(urlOf(route), { ...init, headers, cache: "no-store" });
    if (!response.ok) throw new ResponseError(response.status, await reasonOf(response));
    return response;
  };
  return {
    request,
    async sendJson<T>(method: "POST" | "DELETE", route: string, body?: unknown): Promise<T> {
      const headers = { "content-type": "application/json" };
      const response = await request(route, { method, headers, body: JSON.stringify(body) });
      return await response.json() as T; // the caller names the route's response type
    },
  };
}

async function reasonOf(response: Response): Promise<string> {
  const fallback = `The server responded with status ${response.status}.`;
  const body = await response.json().catch(() => undefined) as Partial<ProblemBody> | undefined;
  return body?.error?.message ?? fallback;
}
