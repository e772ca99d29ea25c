/**
 * The holdfast client of a pool, or of a client outside a pool. No two of them share one, because at the edge a WebSocket
 * ends with the request that opened it.
 *
 * @module
 */

import { UsageError } from "../../../../src/errors.ts";
import { type NeonTarget, readOptions } from "../../../connectors/neon/options.ts";
import { overWebSocket } from "../../../connectors/neon/over-websocket.ts";
import { configKey } from "../../../shared/query-builders/config-key.ts";
import type { Server } from "../../pg/config/config.ts";
import { closeClient, connectFor, optionsOf, type Source } from "../../pg/config/source.ts";
import { knownAddress } from "../known-addresses.ts";
import { type Settings, webSocketUrlOf } from "./settings.ts";

export function sourceOf(server: Server): Source {
  const target = targetOf(server);
  const address = knownAddress(`${target.webSocketUrl} ${target.host}:${target.port}`);
  const db = connectFor(
    server.config,
    [{ ...overWebSocket(target, address), opensAtOnce: true }],
    server.config.holdfast ?? {},
  );
  return { db, options: optionsOf(server), close: () => closeClient(db) };
}

/** It includes the credentials, because a connector keeps those that it was created with. */
export function destinationKey(server: Server): string {
  const { host, port, password } = server.resolved;
  return configKey([host, port, password, server.resolved.getStartupConf()]);
}

function targetOf({ resolved }: Server): NeonTarget {
  const { host, port, password, ssl } = resolved;
  const settings = Reflect.get(resolved, "neonConfig") as Settings;
  const webSocket = settings.webSocketConstructor ?? globalThis.WebSocket;
  if (webSocket === undefined) {
    throw new UsageError(
      "There is no WebSocket here: set neonConfig.webSocketConstructor to that of the package ws",
    );
  }
  if (ssl && !settings.forceDisablePgSSL) {
    throw new UsageError(
      "holdfast/compat has no TLS inside the WebSocket. Leave neonConfig.forceDisablePgSSL and neonConfig.useSecureWebSocket true",
    );
  }
  const webSocketUrl = webSocketUrlOf(settings, host, port);
  // The connector checks the WebSocket's URL. The driver has already read the rest.
  const { target, problems: [problem] } = readOptions({ url: ANY_URL, webSocketUrl });
  if (problem !== undefined) {
    throw new UsageError(
      `neonConfig.wsProxy and neonConfig.useSecureWebSocket give ${problem.value}. Allowed: ${problem.allowed}`,
    );
  }
  const { user = "", database = user, options, application_name: name, ...loginSettings } = resolved
    .getStartupConf();
  return {
    ...target,
    host,
    port,
    user,
    database,
    password: (password ?? "") as NeonTarget["password"],
    options,
    applicationName: name ?? target.applicationName,
    loginSettings,
    webSocketUrl,
    webSocket: webSocket as NeonTarget["webSocket"],
  };
}

const ANY_URL = "postgres://user@ep.neon.tech/database";
