/**
 * Serves a client's dashboard on loopback, with tokens generated for this run.
 *
 * @module
 */

import type { AddressInfo } from "node:net";
import { createAdaptorServer } from "@hono/node-server";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../adapters/apps/http/mod.ts";
import type { Holdfast } from "../../mod.ts";
import { isAuthorized } from "../token.ts";

/** A running dashboard server. Disposing of it stops the server. */
export interface Served extends AsyncDisposable {
  /** The base URL, such as `http://127.0.0.1:4680/`. */
  readonly url: string;
  /** The dashboard's URL with an admin token. The token is in the fragment, which browsers do not send. */
  readonly steer: string;
  /** The dashboard's URL with a read-only token. */
  readonly look: string;
}

/** The default port. If it is in use, any free port is chosen. */
const USUAL_PORT = 4_680;

/**
 * Serves the dashboard and the HTTP API of `db` on 127.0.0.1, with token authentication. `scheduleFailover` decides when
 * the operator's request for a failover is handled.
 */
export async function serveDashboard(
  db: Holdfast,
  port?: number,
  scheduleFailover = (handle: () => Promise<Response>): Promise<Response> => handle(),
): Promise<Served> {
  const [steering, looking] = [newToken(), newToken()];
  const app = holdfastApp(db, {
    tokens: [
      { name: "operator", hash: await hashToken(steering), scopes: ["admin"] },
      { name: "visitor", hash: await hashToken(looking), scopes: ["stats"] },
    ],
    connect: (url) => postgres(url),
  });
  const server = createAdaptorServer({
    async fetch(request, bindings) {
      const handle = async (): Promise<Response> => await app.fetch(request, bindings);
      const isFailover = /^\/fail(?:over|back)$/.test(new URL(request.url).pathname) &&
        await isAuthorized(request, steering);
      return await (isFailover ? scheduleFailover(handle) : handle());
    },
  });
  const listen = (on: number): Promise<void> =>
    new Promise((resolve, reject) => {
      server.once("error", reject);
      server.listen(on, "127.0.0.1", () => {
        server.off("error", reject);
        resolve();
      });
    });
  await listen(port ?? USUAL_PORT).catch((cause: Error) => {
    if (port === undefined) return listen(0);
    throw new Error(`Choose another --port, or leave it out: ${cause.message}`, { cause });
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`; // a TCP address
  return {
    url,
    steer: `${url}#token=${steering}`,
    look: `${url}#token=${looking}`,
    async [Symbol.asyncDispose]() {
      const closed = new Promise((resolve) => server.close(resolve));
      // Open event streams would otherwise keep the server from closing.
      if ("closeAllConnections" in server) server.closeAllConnections();
      await closed;
    },
  };
}
