/**
 * `holdfast/remote`: an endpoint that is another holdfast, behind `holdfast/hono`. So a runtime that has `fetch` and
 * nothing else (Vercel's edge, a Worker without TCP) reaches a database that speaks only TCP, through a server or a
 * Worker of one's own.
 *
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { remote } from "holdfast/remote";
 *
 * // Out of a secret store; the other one's `newToken()` made it.
 * const token = "hf_0123456789";
 * const connector = remote({ url: "https://db.example.com", token });
 * const db = createHoldfast({ endpoints: [{ id: "home", role: "primary", connector }] });
 * ```
 *
 * Each statement is a request, and so is a batch. A transaction with a function of your own is not: nothing holds it
 * open between two requests. The remote holdfast retries; this one only tries other endpoints, and repeats requests
 * that were not accepted and reads whose answer was lost. Errors keep their class, `executed`, `sqlState` and
 * `retryAfterMs`, but a remote `CircuitOpenError` or `NoPrimaryError` is an `UnavailableError` here.
 *
 * Reads use the remote replicas, also while there is no primary, if the read preference is not `primary` and
 * `maxLagMs` is not set. Bookmarks of one holdfast are not valid at the other. `exactlyOnce` works for some
 * statements only.
 *
 * For two ways to one database, give both endpoints the same role: the second takes over when the first does not
 * answer. With `role: "readOnly"` it serves reads as well.
 *
 * @module
 */

import type { Dialect } from "../../../src/model/statement.ts";
import type {
  Connection,
  ConnectOptions,
  Connector,
  ConnectorProblem,
} from "../../../src/ports.ts";
import { lineFailure } from "../../postgres/protocol/failure.ts";
import { refuseToConnect } from "../../postgres/config/raw-options.ts";
import { RemoteConnection } from "./connection.ts";
import { readOptions, type RemoteOptions, type Target } from "./options.ts";
import { RemoteRole } from "./remote-role.ts";

export type { RemoteFetch, RemoteOptions } from "./options.ts";

/** A connector to another holdfast. */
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
 * Makes a connector. It sends nothing and never throws: what is wrong with the options is listed in `problems`, and
 * `connect` rejects because of it.
 */
export function remote(options: RemoteOptions): RemoteConnector {
  const { target, problems } = readOptions(options);
  return connectorTo(target, problems);
}

function connectorTo(target: Target, problems: readonly ConnectorProblem[]): RemoteConnector {
  return {
    name: "remote",
    dialect: target.dialect,
    transport: "http",
    transactions: false,
    batches: true,
    problems,
    renew: () => connectorTo(target, problems),
    connect: problems.length > 0 ? refuseToConnect("remote", problems) : opener(target),
  };
}

/** There is nothing to open: the first statement finds out whether anybody is there. */
function opener(target: Target): (options: ConnectOptions) => Promise<Connection> {
  const standing = new RemoteRole();
  return ({ signal }) =>
    signal?.aborted === true
      ? Promise.reject(lineFailure("ABORT_ERR", "connecting"))
      : Promise.resolve(new RemoteConnection(target, standing));
}
