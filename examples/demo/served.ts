/**
 * A holdfast's dashboard on this machine, with tokens drawn for this run.
 *
 * @module
 */

import type { AddressInfo } from "node:net";
import { createAdaptorServer } from "@hono/node-server";
import { postgres } from "../../adapters/postgres/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../adapters/http/mod.ts";
import type { Holdfast } from "../../mod.ts";

/** What is served, until it is disposed of. */
export interface Served extends AsyncDisposable {
  /** `http://127.0.0.1:4680/` */
  readonly url: string;
  /** The page with a token that may do all: what is behind `#` is never sent. */
  readonly steer: string;
  /** The same for who may only look. */
  readonly look: string;
}

/** Where it listens if nobody says otherwise, and nobody else does. */
const USUAL_PORT = 4_680;

/** Serves `db` to whoever has the token: only this machine can ask. */
export async function serveDashboard(db: Holdfast, port?: number): Promise<Served> {
  const [steering, looking] = [newToken(), newToken()];
  const app = holdfastApp(db, {
    tokens: [
      { name: "operator", hash: await hashToken(steering), scopes: ["admin"] },
      { name: "visitor", hash: await hashToken(looking), scopes: ["stats"] },
    ],
    connect: (url) => postgres(url),
  });
  const server = createAdaptorServer({ fetch: app.fetch });
  const listen = (on: number): Promise<void> =>
    new Promise((resolve, reject) => {
      server.once("error", reject);
      server.listen(on, "127.0.0.1", () => {
        server.off("error", reject);
        resolve();
      });
    });
  if (port === undefined) await listen(USUAL_PORT).catch(() => listen(0));
  else await listen(port);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`; // it listens by TCP
  return {
    url,
    steer: `${url}#token=${steering}`,
    look: `${url}#token=${looking}`,
    async [Symbol.asyncDispose]() {
      const closed = new Promise((resolve) => server.close(resolve));
      // Who follows the events would never hang up.
      if ("closeAllConnections" in server) server.closeAllConnections();
      await closed;
    },
  };
}
