/**
 * Creates a connector of holdfast's driver that connects as `pg` would. It bypasses the driver's own reading of URLs
 * and variables, which has libpq's meanings.
 *
 * @module
 */

import { isIP, type Socket } from "node:net";
import type { Connector, ConnectorProblem } from "../../../src/ports/connector.ts";
import { addressesOf, isKnownToScaleToZero } from "../../postgres/config/addresses.ts";
import { isHyperdriveHost, warnOfCache } from "../../postgres/config/hyperdrive.ts";
import type { LoginQuery } from "../../postgres/config/options.ts";
import { formatHostPort } from "../../postgres/config/primary-conninfo.ts";
import type { TlsPlan } from "../../postgres/config/tls.ts";
import type { Logins } from "../../postgres/connector/logins.ts";
import { opener } from "../../postgres/connector/open.ts";
import { connectorTo } from "../../postgres/postgres.ts";
import { passwordOf, type Resolved, type Server } from "./resolve.ts";

/** The driver's default. The probes find a dead connection, and a program cannot observe them otherwise. */
const KEEP_ALIVE_MS = 60_000;

/** `current` is asked again at each login, because programs rotate passwords and certificates. */
export function connectorOf(
  current: () => Server,
  { logins, loginQuery, onPasswordError }: {
    readonly logins: Logins;
    readonly loginQuery: LoginQuery | undefined;
    readonly onPasswordError: (error: unknown) => void;
  },
): Connector {
  const { config, resolved } = current();
  const { host } = resolved;
  const port = String(resolved.port);
  const { user, database, ...startup } = resolved.getStartupConf();
  const { cached, scalesToZero = isKnownToScaleToZero(host) } = config.holdfast ?? {};
  const keepAliveMs = config.keepAlive === false
    ? 0
    : config.keepAliveInitialDelayMillis || KEEP_ALIVE_MS;
  const problems: ConnectorProblem[] = [];
  const tls = (name: string): TlsPlan => tlsOf(resolved, name);
  const [address] = addressesOf({ host, port }, keepAliveMs, tls, problems);
  if (host.includes(",")) {
    problems.push({
      path: "host",
      value: "a list",
      allowed: "one host, and others in holdfast.replicas",
    });
  }
  // In the startup message a NUL ends a value, and what follows would be read as another parameter.
  for (const [path, text] of Object.entries({ database, ...startup })) {
    if (!String(text).includes("\0")) continue;
    problems.push({ path, value: "a NUL character", allowed: "a text without one" });
  }
  const isHyperdrive = isHyperdriveHost(host);
  if (isHyperdrive) warnOfCache({ cached });
  const isFollowed = !isHyperdrive && !host.startsWith("/");
  const target = {
    address: { ...address, ...(config.stream && { dial: () => dial({ config, resolved }) }) },
    others: [],
    sessionType: undefined,
    hyperdrive: isHyperdrive
      ? { binding: undefined, cached: cached ?? true, fresh: undefined }
      : undefined,
    database,
    user,
    password: undefined,
    async credentials() {
      const login = current().resolved;
      if (!login.user) throw new TypeError("name a user in the configuration, or in PGUSER");
      target.address.tls = tlsOf(login, address.host);
      const password = passwordOf(login);
      password.catch(onPasswordError);
      return { user: login.user, password: await password };
    },
    bindsChannel: config.enableChannelBinding ? "prefer" as const : false,
    prepare: true,
    scalesToZero,
    followAt: isFollowed ? formatHostPort({ host, port }) : undefined,
    startup,
    loginQuery,
    types: {},
    timestamp: undefined,
    transform: undefined,
    onNotice: undefined,
  };
  return connectorTo(target, problems, () => opener(target, logins));
}

function tlsOf({ ssl, sslNegotiation }: Resolved, host: string): TlsPlan {
  if (!ssl) return { on: false };
  // `pg` makes `key` non-enumerable.
  const given = typeof ssl === "object" ? { ...ssl, ...(ssl.key && { key: ssl.key }) } : {};
  const options = { host, ...given, ...(isIP(host) === 0 && { servername: host }) };
  // In Workers the options have no effect with `pg`, and `node:tls` would refuse them.
  return { on: true, orClear: false, direct: sslNegotiation === "direct", options, own: {} };
}

/** Opens the socket of the option `stream`, as the connector of Cloud SQL provides it. */
function dial({ config: { stream, keepAlive }, resolved: { host, port, ssl } }: Server): Socket {
  const socket = Reflect.apply(stream as () => Socket, undefined, [{ ssl, keepAlive }]) as Socket;
  socket.setNoDelay(true);
  if (host.startsWith("/")) socket.connect(`${host}/.s.PGSQL.${port}`);
  else socket.connect(port, host);
  return socket;
}
