/**
 * The HTTP API with the `remote` connector, beside a Hono route over postgres.js that `fetch` calls. A contestant's
 * server and client share a process, so both are measured.
 *
 * @module
 */

import type { Hono } from "hono";
import {
  insertEntries,
  openHoldfast,
  overHoldfast,
  POSTGRES_JS,
  postgresJsStatements,
  readItems,
  type Statements,
} from "../clients.ts";
import { type Feature, type Open, overClients, type Servers, USUAL_SIZES } from "../feature.ts";

/** High enough not to refuse any request of the benchmark. */
const LIMITS = { maxPerSecond: 1_000_000, maxParams: 20_000 };

/** Serves the app on a free port, and resolves to its URL. */
async function listen({ fetch }: Pick<Hono, "fetch">): Promise<string> {
  const { serve } = await import("@hono/node-server");
  return await new Promise((resolve) => {
    serve(
      { fetch, hostname: "127.0.0.1", port: 0 },
      ({ port }) => resolve(`http://127.0.0.1:${port}`),
    );
  });
}

function openApi(scope: "read" | "write"): Open<Statements> {
  return async (servers) => {
    const { hashToken, holdfastApp, newToken } = await import("../../../adapters/apps/http/mod.ts");
    const { remote } = await import("../../../adapters/connectors/remote/mod.ts");
    const { createHoldfast } = await import("../../../mod.ts");
    const token = newToken();
    const app = holdfastApp(await openHoldfast(servers), {
      tokens: [{ name: "bench", hash: await hashToken(token), scopes: [scope, "stats"] }],
      limits: LIMITS,
    });
    const connector = remote({ url: await listen(app), token });
    return overHoldfast(createHoldfast({ endpoints: [{ id: "api", connector }] }));
  };
}

async function openRoute(servers: Servers): Promise<Statements> {
  const { Hono } = await import("hono");
  const { bearerAuth } = await import("hono/bearer-auth");
  const database = await postgresJsStatements(servers);
  const token = crypto.randomUUID();
  const app = new Hono().use(bearerAuth({ token }));
  for (const method of ["read", "write"] as const) {
    app.post(`/${method}`, async (context) => {
      const { text, values } = await context.req.json<{ text: string; values: unknown[] }>();
      return context.json<object>({ result: await database[method](text, values) });
    });
  }
  const url = await listen(app);
  const headers = { authorization: `Bearer ${token}` };
  const post = async <T>(path: string, text: string, values: unknown[]): Promise<T> => {
    const body = JSON.stringify({ text, values });
    const response = await fetch(`${url}/${path}`, { method: "POST", headers, body });
    return (await response.json() as { result: T }).result;
  };
  return {
    read: (text, values) => post("read", text, values),
    write: (text, values) => post("write", text, values),
  };
}

const RIVAL = `Hono, ${POSTGRES_JS}`;

export const HTTP_API_FEATURES: readonly Feature[] = [
  {
    title: "HTTP API and remote: read",
    rival: RIVAL,
    sizes: USUAL_SIZES,
    open: overClients(readItems, openApi("read"), openRoute),
  },
  {
    title: "HTTP API and remote: insert",
    rival: RIVAL,
    sizes: [1, 300, 3_000],
    open: overClients(insertEntries, openApi("write"), openRoute),
  },
];
