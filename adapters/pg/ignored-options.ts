/**
 * The options of `pg` that belong to a connection. holdfast's connector opens the connections, so they have no effect.
 *
 * @module
 */

const ADDRESS: readonly string[] = "connectionString host port database user password ssl".split(
  " ",
);
const SETTINGS: readonly string[] = [
  ..."application_name options statement_timeout lock_timeout role settings".split(" "),
  "idle_in_transaction_session_timeout",
];

const reported = new Set<string>();

/** Warns once for each. It does not throw: tools such as TypeORM pass them on by themselves. */
export function warnOfIgnored(options: object, of: "Pool" | "Client"): void {
  // Sequelize gives each client an address, also where the application gave it none.
  const ignored = of === "Pool" ? [...ADDRESS, ...SETTINGS] : SETTINGS;
  const given = new Map<string, unknown>(Object.entries(options));
  const names = ignored.filter((name) => given.get(name) && !reported.has(name));
  if (names.length === 0) return;
  for (const name of names) reported.add(name);
  // oxlint-disable-next-line no-console -- a lost statement_timeout or search_path must not go unnoticed
  console.warn(
    `holdfast: new ${of}(db, options) ignores ${
      names.join(", ")
    }. Give the address and TLS to the connector, ` +
      "and settings as postgres({ url, statementTimeoutMs, applicationName, connection: { search_path } }) " +
      "or db.withSession(work, { role, settings }).",
  );
}
