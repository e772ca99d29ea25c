/**
 * The address that a pool or a `pg` client reports. OpenTelemetry and Sentry put it on each span.
 *
 * @module
 */

import type { NativeSession } from "../../../src/entries/native-session.ts";
import { accountOf } from "../../postgres/config/environment.ts";

const FIELDS = ["host", "port", "database", "user"] as const;

/** The address of the primary, or else of the first endpoint. What its connector does not tell is `undefined`. */
function addressOf({ client }: NativeSession): Record<typeof FIELDS[number], unknown> {
  const endpoints = [...client.endpoints.values()];
  const endpoint = endpoints.find(({ member }) => member.role === "primary") ?? endpoints[0];
  const { hosts = [], user, database } = endpoint?.connector.serverAddress ?? {};
  const name = endpoint?.member.endpoint.host?.name ?? hosts[0] ?? endpoint?.id ?? "";
  const hostPort = /^https?:\/\//.test(name) ? new URL(name).host : name;
  const [, host = hostPort, port] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(hostPort) ?? [];
  return {
    host,
    port: port === undefined ? undefined : Number(port),
    database: database || (user && accountOf({ user, password: undefined }, database).database),
    user,
  };
}

/** Makes the address fields of `target` follow a failover. A value that is assigned later replaces its field. */
export function reportAddress(target: object, session: NativeSession): void {
  for (const name of FIELDS) {
    Object.defineProperty(target, name, {
      configurable: true,
      enumerable: true,
      get: () => addressOf(session)[name],
      set(this: object, value: unknown) {
        // The constructor of `pg.Client` assigns its defaults before its connection.
        if (this !== target && !("connection" in this)) return;
        Object.defineProperty(this, name, { value, writable: true, enumerable: true });
      },
    });
  }
}
