/**
 * A connector whose connections are WebSockets from their start to their end, as those of Neon's `Pool` and `Client` are.
 * It sends no HTTP request, so it also works with a proxy that only takes WebSockets.
 *
 * @module
 */

import type { Connection, ConnectOptions, Connector } from "../../../src/ports/connector.ts";
import { Refusals } from "../../shared/postgres/admin/refusals.ts";
import { Lags } from "../../shared/postgres/admin/replication-lag.ts";
import { Cancels } from "../../shared/postgres/protocol/cancel-request.ts";
import { NeonConnection } from "./connection.ts";
import { Lookups } from "./lookups.ts";
import type { NeonTarget } from "./options.ts";
import { fixedSecrets } from "./secrets.ts";
import { isRemoteUrl } from "../../shared/web/loopback.ts";

/** Sets `knownAddress.hasAnswered` after a login. */
export function overWebSocket(
  target: NeonTarget,
  knownAddress: { hasAnswered: boolean },
): Connector {
  const { host, port = 5432, database, user, options, webSocketUrl } = target;
  const secrets = fixedSecrets(target);
  const memory = { lags: new Lags(), refusals: new Refusals() };
  const parts = {
    target,
    secrets,
    memory,
    cancels: new Cancels(),
    facts: {},
    lookups: new Lookups(),
  };
  const urls = [new URL(webSocketUrl).origin];
  return {
    name: "neon",
    dialect: "postgres",
    transport: "socket",
    mayNeedCaller: secrets === undefined,
    transactions: true,
    places: true,
    appliesSettings: true,
    hasPortals: true,
    serverAddress: { hosts: [`${host}:${port}`], urls, database, user, options },
    isRemote: isRemoteUrl(webSocketUrl),
    scalesToZero: target.scalesToZero,
    hasFixedRole: true,
    knownAddress,
    renew: () => overWebSocket(target, knownAddress),
    async connect(options) {
      const connection = await logIn(new NeonConnection({ ...parts, options }), options);
      knownAddress.hasAnswered = true;
      // With this field but no value, the core asks whether a pooler lends the session.
      return Object.assign(connection, { processId: undefined });
    },
  };
}

/** The empty statement opens the session, on which all later ones run. */
async function logIn(connection: Connection, { signal }: ConnectOptions): Promise<Connection> {
  const destroy = (): void => connection.destroy();
  if (signal?.aborted === true) destroy();
  signal?.addEventListener("abort", destroy);
  try {
    await connection.run("", [], { prepare: false });
    return connection;
  } catch (failure) {
    destroy();
    throw failure;
  } finally {
    signal?.removeEventListener("abort", destroy);
  }
}
