/**
 * The holdfast client of a request. Requests with the same address, credentials and options share one, whichever `Client`
 * or `Connection` they come from. It holds no connection, so nobody has to close it.
 *
 * @module
 */

import type { Config as DriverConfig } from "@planetscale/database";
import { type BufferOptions, type Holdfast, type Session, UsageError } from "../../../../mod.ts";
import type { ReadResponse } from "../../../connectors/planetscale/exchange.ts";
import {
  connect,
  planetscale,
  type PlanetscaleFetch,
} from "../../../connectors/planetscale/mod.ts";
import { configKey, recentEntry } from "../../../shared/query-builders/config-key.ts";
import { sessionOf } from "../../../shared/query-builders/session.ts";
import { knownAddress } from "../known-addresses.ts";

/** The driver's configuration, and one option of holdfast. */
export interface Config extends DriverConfig {
  /** How long calls wait for a database that is down. With it they also wait for one that has never answered. */
  buffer?: BufferOptions;
}

/** Where statements go: to the application's own client, or else to the address in the driver's request. */
export interface Source {
  readonly db: Holdfast | Session | undefined;
  readonly config: Config;
}

/** What the driver passes to its `fetch`. */
export interface DriverRequest {
  readonly url: string;
  readonly headers: Record<string, string>;
}

/** An evicted client is closed by the garbage collector (our choice). */
const MAX_CLIENTS = 64;
/** The driver has no limit. This is the highest `pool.max`. */
export const MAX_REQUESTS = 10_000;

/** What decides the client, besides the request. */
type ClientConfig = { readonly [Name in "fetch" | "buffer"]?: Config[Name] | undefined };

/** The results of `createFetch`. A `Client` that is given one must not send its requests through holdfast twice. */
export const CONFIG_OF_FETCH: WeakMap<object, ClientConfig> = new WeakMap();

const clients = new Map<string, Holdfast>();

/** The option `fetch` of the driver, from a function that takes the request with its parsed body. */
export function driverFetch(
  send: (
    request: DriverRequest,
    body: { readonly query: string | undefined; readonly session?: unknown },
  ) => Promise<ReadResponse>,
): NonNullable<Config["fetch"]> {
  return (url, { headers, body } = { method: "POST", headers: {}, body: "{}" }) =>
    send({ url, headers }, JSON.parse(body) as Parameters<typeof send>[1]);
}

/** The holdfast session in which a request runs. */
export function sessionFor({ db, config }: Source, { url, headers }: DriverRequest): Session {
  if (db) return sessionOf(db);
  const { origin } = new URL(url);
  const ofFetch = config.fetch && CONFIG_OF_FETCH.get(config.fetch);
  const options = ofFetch ? { ...config, fetch: undefined, ...ofFetch } : config;
  const key = configKey([origin, headers, options.fetch, options.buffer]);
  const create = (): Holdfast => createClient({ url: origin, headers }, options);
  return recentEntry(clients, key, create, MAX_CLIENTS)["~current"]();
}

function createClient(
  { url, headers }: DriverRequest,
  { fetch: own, buffer }: ClientConfig,
): Holdfast {
  const address = knownAddress(url);
  const send: PlanetscaleFetch = async (to, init) => {
    const response = await (own as typeof fetch || fetch)(to, { ...init, headers });
    address.hasAnswered ||= response.ok;
    return response;
  };
  // The credentials are those in the driver's headers.
  const connector = planetscale({ url, username: "-", password: "-", fetch: send });
  return connect({ ...connector, knownAddress: address }, {
    // With one server a health check decides nothing, and it is a request that the driver does not send.
    probe: { intervalMs: 0 },
    pool: { max: MAX_REQUESTS },
    ...buffer !== undefined && { buffer },
  });
}

/** Throws unless the application's client can send the driver's requests with these options. */
export function checkOwnClient(db: Holdfast | Session, config: Config): void {
  const { endpoints } = sessionOf(db)["~parts"].client;
  if ([...endpoints.values()].some(({ connector }) => connector.name !== "planetscale")) {
    throw new UsageError('Pass a client of "holdfast/planetscale", or one of its sessions');
  }
  const [name] =
    Object.entries(config).find(([option, value]) =>
      value !== undefined && option !== "cast" && option !== "format"
    ) ?? [];
  if (name === undefined) return;
  throw new UsageError(
    `${name} cannot be applied to a holdfast client. Give it to connect() of "holdfast/planetscale"`,
  );
}
