/**
 * A test fixture: the HTTP API on a real cluster, with a token for each scope.
 *
 * @module
 */

import type { Hono } from "hono";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../../mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import {
  hashToken,
  holdfastApp,
  type HttpApiOptions,
  newToken,
  type Problem,
  type Scope,
} from "../../../../adapters/apps/http/mod.ts";
import type { ClusterNode } from "../../../support/cluster/mod.ts";

/** One token of each scope. */
export type Tokens = Readonly<Record<Scope, string>>;

/** A response whose body has been read. */
export interface ParsedResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** The parsed body, or `{}` if it is not JSON. */
  readonly body: Readonly<Record<string, unknown>> & { readonly error?: Problem };
}

/** The token scope and extra headers of a request. */
export interface TestRequestOptions {
  readonly as?: Scope;
  readonly headers?: Readonly<Record<string, string>>;
}

/** An HTTP API under test, with its client and tokens. */
export interface HttpApiFixture extends AsyncDisposable {
  readonly app: Hono;
  readonly db: Holdfast;
  readonly tokens: Tokens;
  /** Sends a request to a route such as `"POST /query"`. Uses the admin token unless `as` is given. */
  request(
    route: string,
    body?: unknown,
    requestOptions?: TestRequestOptions,
  ): Promise<ParsedResponse>;
}

/** Creates a token for each scope, and the matching entries for `options.tokens`. */
export async function createTokens(): Promise<
  { readonly tokens: Tokens; readonly entries: NonNullable<HttpApiOptions["tokens"]> }
> {
  const tokens: Tokens = {
    stats: newToken(),
    read: newToken(),
    write: newToken(),
    admin: newToken(),
  };
  const entries = await Promise.all(
    (Object.keys(tokens) as Scope[]).map(async (scope) => ({
      name: `${scope}er`,
      scopes: [scope],
      hash: await hashToken(tokens[scope]),
    })),
  );
  return { tokens, entries };
}

/** Creates a client for the cluster, and an HTTP API on that client. */
export async function startHttpApi(
  cluster: { readonly nodes: readonly Pick<ClusterNode, "name" | "url">[] },
  options: HttpApiOptions = {},
  more: Partial<HoldfastOptions> = {},
): Promise<HttpApiFixture> {
  const { tokens, entries } = await createTokens();
  const db = createHoldfast({
    endpoints: cluster.nodes.map((node, index) => ({
      id: node.name,
      // A failback goes to the declared primary.
      ...(index === 0 ? { role: "primary" } : {}),
      connector: postgres(node.url()),
    })),
    alerts: false,
    ...more,
  });
  const app = holdfastApp(db, { ...options, tokens: [...entries, ...options.tokens ?? []] });
  return {
    app,
    db,
    tokens,
    async request(route, body, { as = "admin", headers = {} } = {}) {
      const [method = "", path = ""] = route.split(" ");
      const response = await app.request(path, {
        method,
        headers: { authorization: `Bearer ${tokens[as]}`, ...headers },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      return await parseResponse(response);
    },
    async [Symbol.asyncDispose]() {
      await db.close();
    },
  };
}

/** Reads a response's whole body. */
export async function parseResponse(response: Response): Promise<ParsedResponse> {
  const text = await response.text();
  const isJson = /\bjson\b/.test(response.headers.get("content-type") ?? "");
  return {
    status: response.status,
    headers: response.headers,
    text,
    body: isJson ? JSON.parse(text) as ParsedResponse["body"] : {},
  };
}
