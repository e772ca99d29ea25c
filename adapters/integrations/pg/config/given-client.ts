/**
 * The address that a pool or a `pg` client reports if it was given a holdfast client. OpenTelemetry and Sentry put it on
 * each span.
 *
 * @module
 */

import type { NativeSession } from "../../../../src/entries/native-session.ts";
import type { PgDriver } from "../driver.ts";

const FIELDS = ["host", "port", "database", "user"] as const;

/** Reads a `host:port`, or the origin of an HTTP API. */
export function splitHost(name: string): { host: string; port: number | undefined } {
  const hostPort = /^https?:\/\//.test(name) ? new URL(name).host : name;
  const [, host = hostPort, port] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(hostPort) ?? [];
  return { host, port: port === undefined ? undefined : Number(port) };
}

/** The address of the primary, or else of the first endpoint. Fields that the connector does not report are `undefined`. */
function addressOf(
  { client }: NativeSession,
  driver: PgDriver,
): Record<typeof FIELDS[number], unknown> {
  const endpoints = [...client.endpoints.values()];
  const endpoint = endpoints.find(({ member }) => member.role === "primary") ?? endpoints[0];
  const { hosts = [], user, database } = endpoint?.connector.serverAddress ?? {};
  const name = endpoint?.member.endpoint.host?.name ?? hosts[0] ?? endpoint?.id ?? "";
  return {
    ...splitHost(name),
    database: database || (user && driver.defaultDatabase(user)),
    user,
  };
}

/** Makes the address fields of `target` follow a failover. A value that is assigned later replaces its field. */
export function reportAddress(target: object, session: NativeSession, driver: PgDriver): void {
  for (const name of FIELDS) {
    Object.defineProperty(target, name, {
      configurable: true,
      enumerable: true,
      get: () => addressOf(session, driver)[name],
      set(this: object, value: unknown) {
        // Ignore the defaults that the constructor of `pg.Client` assigns. It assigns them before it sets `connection`.
        if (this !== target && !("connection" in this)) return;
        Object.defineProperty(this, name, { value, writable: true, enumerable: true });
      },
    });
  }
}
