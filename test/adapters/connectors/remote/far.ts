/** The other holdfast: the real app on Node, over a cluster. */

import { createServer, type Server } from "node:http";
import { getRequestListener } from "@hono/node-server";
import {
  type Connector,
  createHoldfast,
  type EndpointOptions,
  type Holdfast,
} from "../../../../mod.ts";
import { hashToken, holdfastApp, type Scope } from "../../../../adapters/apps/http/mod.ts";
import type { RemoteOptions } from "../../../../adapters/connectors/remote/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Cluster } from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";

/** What its tokens are called; they are no secret here. */
export type TokenName = "hf_writer" | "hf_reader" | "hf_plain";

const TOKENS: Readonly<Record<TokenName, readonly Scope[]>> = {
  hf_writer: ["stats", "write"],
  hf_reader: ["stats", "read"],
  hf_plain: ["write"],
};

/** A running one. */
export interface Far extends AsyncDisposable {
  readonly db: Holdfast;
  readonly port: number;
  /** How a connector here reaches it. */
  options(token?: TokenName): RemoteOptions;
  /** Paths that were asked for, in their order. */
  readonly asked: string[];
  close(): Promise<void>;
}

function endpointsOf(cluster: Cluster): readonly EndpointOptions[] {
  return [
    { id: "p", role: "primary", connector: postgres(cluster.primary.url()) },
    ...cluster.replicas.map((replica, i): EndpointOptions => ({
      id: `r${i}`,
      role: "replica",
      connector: postgres(replica.url()),
    })),
  ];
}

/** Starts one over a cluster, or anything else. Results may be as large as the connector's contract wants them. */
export async function startFar(over: Cluster | Connector): Promise<Far> {
  const endpoints = "connect" in over
    ? [{ id: "p", role: "primary", connector: over } as const]
    : endpointsOf(over);
  // What waits for a database over there would be waited for here.
  const db = createHoldfast({ endpoints, alerts: false, buffer: { windowMs: 0 } });
  const tokens = await Promise.all(
    Object.entries(TOKENS).map(async ([name, scopes]) => ({
      name,
      hash: await hashToken(name),
      scopes,
    })),
  );
  const limits = { maxRows: 100_000, maxBodyBytes: 10_000_000 };
  const app = holdfastApp(db, { tokens, limits });
  const asked: string[] = [];
  const port = await freePort();
  const listener = getRequestListener((request) => {
    asked.push(new URL(request.url).pathname);
    return app.fetch(request);
  });
  const server: Server = createServer((request, response) => void listener(request, response));
  // Only the client closes idle connections: on a busy machine the server would close one as it is reused.
  server.keepAliveTimeout = 0;
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  const close = async (): Promise<void> => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    await db.close();
  };
  return {
    db,
    port,
    asked,
    options: (token = "hf_writer") => ({ url: `http://127.0.0.1:${port}`, token }),
    close,
    [Symbol.asyncDispose]: close,
  };
}
