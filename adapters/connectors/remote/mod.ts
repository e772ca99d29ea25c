/**
 * `holdfast/remote`: a connector to the HTTP API (`holdfast/hono`) of a remote holdfast client. It lets a runtime that
 * has only `fetch` (Vercel's edge, a Worker without TCP) reach a TCP database through your own server or Worker.
 *
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { remote } from "holdfast/remote";
 *
 * // Create the token with `newToken()`, and load it from a secret store.
 * const token = "hf_0123456789";
 * const connector = remote({ url: "https://db.example.com", token });
 * const db = createHoldfast({ endpoints: [{ id: "home", role: "primary", connector }] });
 * ```
 *
 * Each statement or batch is one request. Interactive transactions are not supported, because no session lasts between
 * requests. The remote client retries failed statements. The local client retries only on another endpoint, with two
 * exceptions: a request that the HTTP API did not admit (for example at its rate limit), and a read whose response was
 * lost. Errors keep their class, `executed`, `sqlState` and `retryAfterMs`, but a remote `CircuitOpenError` or
 * `NoPrimaryError` becomes an `UnavailableError`.
 *
 * If the read preference is not `primary` and `maxLagMs` is not set, reads use the remote replicas, even while there is
 * no primary. Bookmarks (positions for reading your own writes) cannot be exchanged between the local and the remote
 * client. `exactlyOnce` works only for some statements, such as a plain insert.
 *
 * If two endpoints lead to one database, give both the same role: the second takes over when the first does not
 * respond. With `role: "readOnly"` the second endpoint serves reads as well.
 *
 * @module
 */

import type { Dialect } from "../../../src/model/statement.ts";
import type { Connector, ConnectorProblem } from "../../../src/ports/connector.ts";
import { connectLazily, refuseToConnect } from "../../shared/postgres/config/raw-options.ts";
import { RemoteConnection } from "./connection.ts";
import { readOptions, type RemoteOptions, type RemoteTarget } from "./options.ts";
import { RemoteRole } from "./remote-role.ts";
import { prerenderGate } from "../../shared/fetch/prerender-gate.ts";

export type { RemoteFetch, RemoteOptions } from "./options.ts";

/** A connector to a remote holdfast client, through its HTTP API. */
export interface RemoteConnector extends Connector {
  readonly name: "remote";
  readonly dialect: Dialect;
  readonly transport: "http";
  readonly transactions: false;
  readonly batches: true;
  readonly problems: readonly ConnectorProblem[];
  renew(): RemoteConnector;
}

/**
 * Creates a remote connector. It sends no request and never throws: invalid options are listed in `problems` and make
 * `connect` reject.
 */
export function remote(options: RemoteOptions): RemoteConnector {
  const { target, problems } = readOptions(options);
  return connectorTo(target, problems);
}

function connectorTo(target: RemoteTarget, problems: readonly ConnectorProblem[]): RemoteConnector {
  const remoteRole = new RemoteRole();
  const open = connectLazily(() => new RemoteConnection(target, remoteRole));
  return {
    name: "remote",
    dialect: target.dialect,
    transport: "http",
    ...prerenderGate(),
    transactions: false,
    batches: true,
    problems,
    serverAddress: { hosts: [target.base] },
    renew: () => connectorTo(target, problems),
    connect: problems.length > 0 ? refuseToConnect("remote", problems) : open,
  };
}
