/**
 * The page's client for the HTTP API. URLs are relative to the page, because the app may be mounted under a path.
 *
 * @module
 */

import type { ProblemBody } from "../../adapters/shared/api-format/problem.ts";

/** A request that has failed. Its message is for the user. */
export class RequestError extends Error {
  /** Whether the HTTP API has refused the token. Any other failure may pass. */
  readonly isRefusal: boolean;
  /** `undefined`: there was no response. */
  readonly status: number | undefined;

  constructor(message: string, status?: number) {
    super(message);
    this.status = status;
    this.isRefusal = status === 401 || status === 403;
  }
}

type Method = "GET" | "POST" | "DELETE";

/** Sends requests to the HTTP API with one token. */
export interface DashboardApi {
  /** @throws a {@link RequestError} */
  readonly request: (route: string, init?: RequestInit) => Promise<Response>;
  /** Sends `body` as JSON, and returns the parsed response. */
  readonly sendJson: <T>(method: Method, route: string, body?: unknown) => Promise<T>;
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
    const response = await fetch(urlOf(route), { ...init, headers, cache: "no-store" })
      .catch(() => {
        throw unanswered("The server is not responding.", init.method);
      });
    if (response.ok) return response;
    const { status } = response;
    const body = await response.json().catch(() => undefined) as Partial<ProblemBody> | undefined;
    const message = body?.error?.message;
    throw message === undefined
      ? unanswered(`The server responded with status ${status}.`, init.method, status)
      : new RequestError(message, status);
  };
  return {
    request,
    async sendJson<T>(method: Method, route: string, body?: unknown): Promise<T> {
      const headers = { "content-type": "application/json" };
      const response = await request(route, { method, headers, body: JSON.stringify(body) });
      return await response.json().catch(() => {
        throw unanswered("The server's response could not be read.", method);
      }) as T; // the caller names the route's response type
    },
  };
}

/** The HTTP API itself has not answered, so it may have received an action all the same. */
function unanswered(what: string, method = "GET", status?: number): RequestError {
  const doubt = " The action may have been carried out: check its result before you repeat it.";
  return new RequestError(method === "GET" ? what : what + doubt, status);
}

/** What the page shows for anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
