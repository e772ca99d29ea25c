/**
 * An edge endpoint over a real cluster, with a token for each scope.
 *
 * @module
 */

import type { Hono } from "hono";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../mod.ts";
import { postgres } from "../../adapters/postgres/mod.ts";
import {
  type EdgeOptions,
  hashToken,
  holdfastApp,
  newToken,
  type Problem,
  type Scope,
} from "../../adapters/http/mod.ts";
import type { ClusterNode } from "../cluster/mod.ts";

/** One token of each scope. */
export type Tokens = Readonly<Record<Scope, string>>;

/** What an endpoint answered. */
export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** `{}` where it is no JSON. */
  readonly body: Readonly<Record<string, unknown>> & { readonly error?: Problem };
}

/** How it is asked. */
export interface Asking {
  readonly as?: Scope;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A running endpoint. */
export interface EdgePlace extends AsyncDisposable {
  readonly app: Hono;
  readonly db: Holdfast;
  readonly tokens: Tokens;
  /** @default as the least that may: give `as` */
  ask(route: string, body?: unknown, asking?: Asking): Promise<Answer>;
}

/** A token of each scope, and what `options.tokens` holds of them. */
export async function makeTokens(): Promise<
  { readonly tokens: Tokens; readonly entries: NonNullable<EdgeOptions["tokens"]> }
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

/** An endpoint over the cluster. */
export async function startEdge(
  cluster: { readonly nodes: readonly Pick<ClusterNode, "name" | "url">[] },
  options: EdgeOptions = {},
  more: Partial<HoldfastOptions> = {},
): Promise<EdgePlace> {
  const { tokens, entries } = await makeTokens();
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
    async ask(route, body, { as = "admin", headers = {} } = {}) {
      const [method = "", path = ""] = route.split(" ");
      const response = await app.request(path, {
        method,
        headers: { authorization: `Bearer ${tokens[as]}`, ...headers },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      return await answerOf(response);
    },
    async [Symbol.asyncDispose]() {
      await db.close();
    },
  };
}

/** A response, read to its end. */
export async function answerOf(response: Response): Promise<Answer> {
  const text = await response.text();
  const isJson = /\bjson\b/.test(response.headers.get("content-type") ?? "");
  return {
    status: response.status,
    headers: response.headers,
    text,
    body: isJson ? JSON.parse(text) as Answer["body"] : {},
  };
}
