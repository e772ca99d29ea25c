/**
 * The holdfast client of a request. Requests with the same address, token and options of `fetch` share one, whichever
 * call of `neon()` they come from. It holds no connection, so nobody has to close it.
 *
 * @module
 */

import { type Connector, type Holdfast, OptionError, UsageError } from "../../../../mod.ts";
import { messageOf } from "../../../../src/model/failure.ts";
import { connect, neon, type NeonConnector } from "../../../connectors/neon/mod.ts";
import { configKey, recentEntry } from "../../../shared/query-builders/config-key.ts";
import { withHoldfastError } from "../../../shared/query-builders/driver-error.ts";
import { type KnownAddress, knownAddress } from "../known-addresses.ts";
import { neonConfig } from "./config.ts";
import { refuseUrlSettings } from "./dropped-options.ts";
import { NeonDbError } from "./errors.ts";
import { fetchArguments, type NextInit } from "./next-cache.ts";
import type { HTTPQueryOptions, Provided } from "./types.ts";

type Options = HTTPQueryOptions<boolean, boolean>;

/** The options that replace a part of the connection string, and that part. */
export const URL_PARTS = {
  user: "username",
  username: "username",
  password: "password",
  host: "hostname",
  hostname: "hostname",
  port: "port",
  database: "pathname",
} as const;

/** An evicted client is closed by the garbage collector (our choice). */
const MAX_CLIENTS = 64;
/** The driver has no limit. This is the highest `pool.max`. */
const MAX_REQUESTS = 10_000;

const clients = new Map<string, Holdfast>();

/** What the application has written in place of the connector's options. */
const OPTION_NAMES: Readonly<Record<string, string>> = {
  url: "connectionString",
  sqlUrl: "neonConfig.fetchEndpoint",
};

/**
 * Calls the functions among the options, as the driver does for each request.
 *
 * @param isCacheable whether the request only reads, and `fetchOptions` says how it is cached
 */
export async function clientOf(
  options: Options,
  isCacheable: boolean,
): Promise<[Holdfast, KnownAddress]> {
  const url = await urlOf(options);
  const token = await resolve(options.authToken).catch((thrown: unknown) => {
    const error = new NeonDbError(`Error getting auth token: ${messageOf(thrown)}`);
    throw withHoldfastError(error, thrown);
  });
  if (options.authToken !== undefined && !token) {
    throw new UsageError(
      "authToken is empty, so the statement would have the rights of the password. Leave the option out if that is meant",
    );
  }
  const { fetchEndpoint } = neonConfig;
  const sqlUrl = typeof fetchEndpoint === "function"
    ? fetchEndpoint(url.hostname, url.port, { jwtAuth: token !== undefined })
    : fetchEndpoint;
  const { signal: _, ...init } = options.fetchOptions ?? {};
  const { buffer } = options;
  const address = knownAddress(`${sqlUrl} ${url.host}`);
  const create = (): Holdfast => {
    const connector = neon({
      url: url.href,
      sqlUrl,
      ...token && { authToken: token },
      fetch: fetchWith(init, isCacheable),
    });
    refuseProblems(connector);
    return connect(overHttp(connector, address), {
      ...buffer && { buffer },
      // With one server a health check decides nothing, and it is a request that the driver does not send.
      probe: { intervalMs: 0 },
      pool: { max: MAX_REQUESTS },
    });
  };
  const key = configKey([url.href, sqlUrl, token, init, isCacheable, buffer]);
  return [recentEntry(clients, key, create, MAX_CLIENTS), address];
}

function refuseProblems({ problems }: NeonConnector): void {
  if (problems.length === 0) return;
  throw new OptionError(
    problems.map((one) => ({ ...one, path: OPTION_NAMES[one.path] ?? one.path })),
  );
}

function fetchWith(
  init: NextInit,
  isCacheable: boolean,
): (url: string, own: NextInit) => Promise<Response> {
  return async (url, own) => {
    const request = await fetchArguments(url, own, init, isCacheable);
    return await (neonConfig.fetchFunction as typeof fetch ?? fetch)(...request);
  };
}

/**
 * The connector would open a WebSocket for a text that it may not prepare, such as `call` without parameters, and to check
 * whether a server takes writes. The application may have neither the package for that nor a proxy that accepts it.
 */
function overHttp(connector: NeonConnector, address: KnownAddress): Connector {
  return {
    ...connector,
    knownAddress: address,
    renew: () => overHttp(connector.renew(), address),
    async connect(options) {
      const connection = await connector.connect(options);
      const run = connection.run.bind(connection);
      connection.run = (text, params, how) => run(text, params, { ...how, prepare: true });
      return Object.assign(connection, { rehearse: undefined });
    },
  };
}

async function resolve<T>(value: Provided<T> | undefined): Promise<T | undefined> {
  return typeof value === "function" ? await (value as () => Promise<T>)() : value;
}

async function urlOf(options: Options): Promise<URL> {
  const given = await resolve(options.connectionString) ?? "postgresql://-";
  if (!URL.canParse(given)) {
    throw new NeonDbError("Database connection string provided to neon() is not a valid URL");
  }
  const url = new URL(given);
  for (const [name, part] of Object.entries(URL_PARTS)) {
    const value = options[name as keyof typeof URL_PARTS];
    if (value !== undefined) url[part] = String(await resolve<string | number>(value) ?? url[part]);
  }
  refuseUrlSettings(url);
  // Neon's proxy ignores the timeouts among the parameters, and the connector would apply them.
  const endpoint = /\b(?:endpoint|project)=\S+/.exec(url.searchParams.get("options") ?? "")?.[0];
  const name = url.searchParams.get("application_name");
  url.search = new URLSearchParams({
    ...endpoint && { options: endpoint },
    ...name && { application_name: name },
  }).toString();
  return url;
}
