/**
 * Warns about the connection options of `pg`, which have no effect because holdfast's connector opens the connections.
 *
 * @module
 */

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
