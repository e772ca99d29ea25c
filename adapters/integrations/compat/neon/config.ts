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
  /** A function in this field gets the types of its parameters. It has no effect. */
  wsProxy?: string | ((host: string, port: number | string) => string) | undefined;
  /** The settings of WebSockets have no effect, because `neon()` opens none. */
  [setting: string]: unknown;
}

/** The settings of all requests. They are not those of the `neonConfig` that Neon's driver exports. */
export const neonConfig: NeonConfig = {
  fetchEndpoint: (host, _port, { jwtAuth = false } = {}) =>
    `https://${host.replace(/^[^.]+\./, jwtAuth ? "apiauth." : "api.")}/sql`,
  fetchFunction: undefined,
};
