/**
 * `holdfast/remote`: a connector to the HTTP API (`holdfast/hono`) of a remote holdfast client. It lets a runtime that
 * has only `fetch` (Vercel's edge, a Worker without TCP) reach a TCP database through your own server or Worker.
 *
 * @module
 */

import type { Dialect } from "../../../src/model/statement.ts";
import type { Connector, ConnectorProblem } from "../../../src/ports/connector.ts";
import { connectLazily, refuseToConnect } from "../../shared/postgres/config/raw-options.ts";
import { valueOptionsOf } from "../../shared/postgres/config/value-options.ts";
import { RemoteConnection } from "./connection.ts";
import { readOptions, type RemoteOptions, type RemoteTarget } from "./options.ts";
import { RemoteRole } from "./remote-role.ts";
import { prerenderGate } from "../../shared/fetch/prerender-gate.ts";
import { isRemoteUrl } from "../../shared/web/loopback.ts";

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
 *
 * The usual way is `connect(url)`, straight to the database. Use `remote` in a runtime without TCP. It calls the
 * HTTP API of another holdfast client (docs/http-api.md), whose limits apply. Pass it to `createHoldfast`, which
 * loads no TCP driver.
 *
 * - Each statement or batch is one request, so there are no interactive transactions. Use `db.batch()`, with
 *   `readOnly: true` for a `read` token.
 * - The remote client retries failed statements. The local client retries only on another endpoint, except for a
 *   request that the API did not admit (as at its rate limit) and a read whose response was lost.
 * - Errors keep their class, `executed`, `sqlState` and `retryAfterMs`, but a `CircuitOpenError` or `NoPrimaryError`
 *   becomes an `UnavailableError`.
 * - If the read preference is not `primary` and has no `maxLagMs`, reads use the remote replicas, even while there
 *   is no primary.
 * - A bookmark of the local client is invalid at the remote one, and the other way round.
 * - `exactlyOnce` works only for some statements, such as a plain insert.
 * - Parameters that are strings of JSON or hex are decoded (docs/reference/types.md). As a date, `20260131` means that day.
 * - For a fallback route, add a second endpoint with the same role. It takes over when the first does not respond.
 *   With `role: "readOnly"`, the second endpoint serves reads as well.
 *
 * @example
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { remote } from "holdfast/remote";
 *
 * // Create the token with `newToken()`, and load it from a secret store.
 * const connector = remote({ url: "https://db.example.com", token: "hf_0123456789" });
 * const db = createHoldfast({ endpoints: [{ id: "home", role: "primary", connector }] });
 * ```
 */
export function remote(options: RemoteOptions): RemoteConnector {
  const { target, problems } = readOptions(options);
  return connectorTo(target, problems);
}

function connectorTo(target: RemoteTarget, problems: readonly ConnectorProblem[]): RemoteConnector {
  const remoteRole = new RemoteRole();
  const open = connectLazily(({ slots }) => new RemoteConnection(target, remoteRole, slots));
  return {
    name: "remote",
    dialect: target.dialect,
    transport: "http",
    ...prerenderGate(),
    mayNeedCaller: target.fetch !== undefined,
    transactions: false,
    batches: true,
    staleReads: "replicas",
    valueOptions: () =>
      target.dialect === "mysql" ? {} : valueOptionsOf({ timestamp: target.timestamp }),
    problems,
    serverAddress: { hosts: [target.base] },
    isRemote: isRemoteUrl(target.base),
    renew: () => connectorTo(target, problems),
    connect: problems.length > 0 ? refuseToConnect("remote", problems) : open,
  };
}
