/**
 * Finds the arguments of `postgres()` that postgres.js drops without an error, although they say where, as whom or how
 * safely statements run. The drop-in and the connector of postgres.js refuse them.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import type { Conninfo } from "./conninfo.ts";

/** Options of other drivers and of libpq, each with what postgres.js takes for it. */
const FOREIGN: readonly (readonly [RegExp, string])[] = [
  [/^(?:ssl(?!negotiation$).+|tls.*|requiressl|gssencmode)$/i, "ssl, or a parameter of the URL"],
  [/^(?:enableC|c)hannelBinding$/, "channel_binding"],
  [/^dbname$/i, "database"],
  [/^hostaddr$/, "host"],
  [/^requireTenant$/, "a holdfast client: connect(url, { requireTenant })"],
  [/^temporal$/, 'connect(url, { temporal }) of "holdfast/postgres"'],
  [/^(?:(?:current)?schema|search_?path)$/i, "connection: { search_path }"],
  [/^(?:default_transaction_)?read_?only$/i, "connection: { default_transaction_read_only: true }"],
  [/^(?:role|options|timezone|datestyle)$/i, "that name inside the option connection"],
];

/** `hasAddress`: whether a URL or a host was given. A configuration may then repeat the URL. */
export function foreignOptions(options: object, hasAddress: boolean): ConnectorProblem[] {
  return Object.entries(options).flatMap(([path, value]: [string, unknown]) => {
    // Drizzle's `schema` is an object of tables.
    if (!value || path === "schema" && typeof value === "object") return [];
    const isLostUrl = !hasAddress && (path === "url" || path === "connectionString");
    const instead = isLostUrl
      ? "the URL as the first argument"
      : FOREIGN.find(([pattern]) => pattern.test(path))?.[1];
    if (instead === undefined) return [];
    const allowed = `no value. Use ${instead}`;
    return [{ path, value: "an option that postgres.js does not have", allowed }];
  });
}

/**
 * The settings that the URL and the option `connection` give different values. postgres.js 3 takes the URL's, and 4 the
 * option's. Neither a name nor a timeout changes what a statement does.
 */
export function conflictingSettings(
  connection: object | undefined,
  url: Conninfo,
): ConnectorProblem[] {
  return Object.entries(connection ?? {})
    .filter(([name, value]) =>
      value !== undefined && url.has(name) && url.get(name) !== String(value) &&
      !/^application_name$|_timeout$/.test(name)
    )
    .map(([name]) => ({
      path: `connection.${name}`,
      value: "another value than in the URL",
      allowed: "one value, in either place",
    }));
}
