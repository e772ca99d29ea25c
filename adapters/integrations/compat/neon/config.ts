/**
 * `neonConfig`: the settings that all requests share.
 *
 * @module
 */

/** The settings of all requests. */
export interface NeonConfig {
  /** The URL of Neon's SQL API, or a function that makes it of the database's host. */
  fetchEndpoint:
    | string
    | ((host: string, port: number | string, options?: { jwtAuth?: boolean }) => string);
  /** Replaces the global `fetch`. */
  // oxlint-disable-next-line typescript/no-explicit-any -- each runtime and library declares its own `fetch`
  fetchFunction: any;
  /** The proxy of a `Pool` or a `Client`, without a scheme, or a function that makes it of the database's address. */
  wsProxy?: string | ((host: string, port: number | string) => string) | undefined;
  /** The driver's other settings are for a `Pool` or a `Client`, because `neon()` opens no WebSocket. */
  [setting: string]: unknown;
}

/** The settings of all requests. They are not those of the `neonConfig` that Neon's driver exports. */
export const neonConfig: NeonConfig = {
  fetchEndpoint: (host, _port, { jwtAuth = false } = {}) =>
    `https://${host.replace(/^[^.]+\./, jwtAuth ? "apiauth." : "api.")}/sql`,
  fetchFunction: undefined,
};
