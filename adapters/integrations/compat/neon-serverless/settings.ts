/**
 * The `neonConfig` of one client. A setting comes from the client, else from this package's `neonConfig`, else from the
 * driver's, which also has the defaults.
 *
 * @module
 */

import * as driver from "@neondatabase/serverless";
import { neonConfig } from "../neon/config.ts";

const NAMES = [
  "wsProxy",
  "useSecureWebSocket",
  "webSocketConstructor",
  "forceDisablePgSSL",
] as const;

export type Settings = Pick<driver.neonConfig, typeof NAMES[number]>;

export function clientSettings(): Settings {
  const own: Record<string, unknown> = {};
  const settings = {};
  for (const name of NAMES) {
    Object.defineProperty(settings, name, {
      get: () => own[name] ?? neonConfig[name] ?? driver.neonConfig[name],
      set(value: unknown) {
        own[name] = value;
      },
    });
  }
  // The driver's `connect()` would pipeline a login, which the connector makes instead.
  for (const name of ["pipelineConnect", "pipelineTLS"]) {
    Object.defineProperty(settings, name, { get: () => false, set: () => {} });
  }
  return settings as Settings;
}

/** The URL that the driver would open. */
export function webSocketUrlOf(settings: Settings, host: string, port: number): string {
  const { wsProxy, useSecureWebSocket } = settings;
  const place = typeof wsProxy === "function"
    ? wsProxy(host, port)
    : `${wsProxy}?address=${host}:${port}`;
  return `${useSecureWebSocket ? "wss" : "ws"}://${place}`;
}
