/**
 * The connection options of a pool or a `pg` client that was given a holdfast client. They have no effect, because
 * holdfast's connector opens the connections. Its address is reported instead: OpenTelemetry and Sentry put it on each span.
 *
 * @module
 */

import type { NativeSession } from "../../../../src/entries/native-session.ts";
import { isTransactionOrReserved } from "../../../shared/query-builders/session.ts";
import type { PgDriver } from "../driver.ts";

const FIELDS = ["host", "port", "database", "user"] as const;

/** The address of the primary, or else of the first endpoint. Fields that the connector does not report are `undefined`. */
function addressOf(
  { client }: NativeSession,
  driver: PgDriver,
): Record<typeof FIELDS[number], unknown> {
  const endpoints = [...client.endpoints.values()];
  const endpoint = endpoints.find(({ member }) => member.role === "primary") ?? endpoints[0];
  const { hosts = [], user, database } = endpoint?.connector.serverAddress ?? {};
  const name = endpoint?.member.endpoint.host?.name ?? hosts[0] ?? endpoint?.id ?? "";
  const hostPort = /^https?:\/\//.test(name) ? new URL(name).host : name;
  const [, host = hostPort, port] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(hostPort) ?? [];
  return {
    host,
    port: port === undefined ? undefined : Number(port),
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

const ADDRESS = "connectionString host port database user password ssl";
const SETTINGS =
  "application_name options statement_timeout lock_timeout role settings idle_in_transaction_session_timeout";

const reported = new Set<string>();

/**
 * Warns once per ignored option. Does not throw, because libraries such as TypeORM pass these options automatically.
 */
export function warnOfIgnored(options: object, className: "Pool" | "Client"): void {
  // Sequelize passes an address to every client, even if the application configured none.
  const ignored = className === "Pool" ? `${ADDRESS} ${SETTINGS}` : SETTINGS;
  const names = ignored.split(" ").filter((name) =>
    Reflect.get(options, name) && !reported.has(name)
  );
  if (names.length === 0) return;
  for (const name of names) reported.add(name);
  // oxlint-disable-next-line no-console -- a lost statement_timeout or search_path must not go unnoticed
  console.warn(
    `holdfast: new ${className}(db, options) ignores ${
      names.join(", ")
    }. Give the address and TLS to the connector, ` +
      "and settings as postgres({ url, statementTimeoutMs, applicationName, connection: { search_path } }) " +
      "or db.withSession(work, { role, settings }).",
  );
}

/**
 * Warns once per class of a transaction or a reserved connection in place of the client. Does not throw, because `pg`
 * reads it as an empty configuration, with which a program runs if PGHOST and the like are set.
 */
export function warnOfTransaction(given: unknown, className: "Pool" | "Client"): void {
  if (!isTransactionOrReserved(given) || reported.has(className)) return;
  reported.add(className);
  // oxlint-disable-next-line no-console -- statements outside their transaction must not go unnoticed
  console.warn(
    `holdfast: new ${className}(tx) ignores the transaction or reserved connection: its statements run outside it, ` +
      `on PGHOST or localhost. Write new ${className}(db), and send begin and commit on one pg client.`,
  );
}
