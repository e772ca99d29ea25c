/** Starts the HTTP API on Node or in workerd, behind one interface. */

import { serve } from "@hono/node-server";
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { createHoldfast } from "../../../../../mod.ts";
import { holdfastApp } from "../../../../../adapters/apps/http/mod.ts";
import { startWorkerd } from "../../../../system/workerd/workerd.ts";
import { holdfastOptions, type SqlServerConfig } from "./config.ts";

/** A running HTTP API. */
export interface HttpApiServer extends AsyncDisposable {
  /** Sends a request to a route such as `"/sql"`. */
  request(path: string, init: RequestInit): Promise<Response>;
  /** The server's URL, for tests that need a real socket to disconnect. */
  readonly url: string;
}

export async function onNode(config: SqlServerConfig): Promise<HttpApiServer> {
  const db = createHoldfast(holdfastOptions(config));
  const { fetch: handle } = holdfastApp(db, config.options);
  const server = serve({ fetch: handle, port: 0, hostname: "127.0.0.1" }) as Server;
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const url = `http://127.0.0.1:${port}`;
  return {
    url,
    request: (path, init) => fetch(`${url}${path}`, init),
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await db.close();
    },
  };
}

export async function inWorkerd(config: SqlServerConfig): Promise<HttpApiServer> {
  const workerd = await startWorkerd({
    entry: new URL("sql-worker.ts", import.meta.url),
    // The coordinator lives in isolate 0.
    isolates: 2,
    objects: ["Coordinator"],
    bindings: { TERMS: JSON.parse(JSON.stringify(config)) },
  });
  return {
    url: (await workerd.mf.ready).origin,
    request: (path, init) => workerd.fetch(path, { isolate: 1, ...init }),
    [Symbol.asyncDispose]: () => workerd.dispose(),
  };
}
