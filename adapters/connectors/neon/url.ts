/**
 * Parses a Neon connection string. Problem reports never quote the string, because the password can be anywhere in a
 * malformed URL.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports/connector.ts";
import {
  describeMisspelt,
  meaningOf,
  readConnectionString,
} from "../../shared/postgres/config/connection-string.ts";
import type { Conninfo } from "../../shared/postgres/config/conninfo.ts";
import { argumentOf, type Setting } from "../../shared/postgres/config/command-line.ts";
import {
  impliedSetting,
  namesPublicAuthorities,
  remedyFor,
} from "../../shared/postgres/config/other-drivers.ts";

const EXAMPLE = "a URL like postgres://user:password@ep-name.region.aws.neon.tech/database";

/** Returns the parts that can be parsed, and appends any errors to `problems`. */
export function readUrl(text: string, problems: ConnectorProblem[]): Conninfo {
  const parameters = readConnectionString(text, EXAMPLE, problems);
  if (parameters === undefined) return new Map();
  const options = parameters.has("options") ? [parameters.get("options")] : [];
  for (const [name, value] of parameters) {
    const implied = impliedSetting(name, value);
    if (implied !== undefined) options.push(argumentOf(implied));
    else if (!KNOWN.has(name)) refuseUnlessForeign([name, value], text, problems);
  }
  if (!namesPublicAuthorities(parameters.get("sslrootcert") ?? "system")) {
    const allowed = "system, or no value: fetch and WebSocket trust the runtime's authorities";
    problems.push({ path: "url?sslrootcert", value: "a file", allowed });
  }
  if (parameters.get("host")?.includes(",") === true) {
    problems.push({ path: "url", value: "several hosts", allowed: "one host for each endpoint" });
  }
  return options.length === 0 ? parameters : new Map(parameters).set("options", options.join(" "));
}

/** The parameters that the connector uses, and the TLS parameters, which it ignores: certificates are always verified. */
const KNOWN: ReadonlySet<string> = new Set([
  ..."host port dbname user password application_name options".split(" "),
  ..."sslmode ssl sslnegotiation sslrootcert channel_binding".split(" "),
  // Their default, `public`, implies no setting.
  ..."schema currentSchema".split(" "),
]);

/**
 * Reports an unknown URL parameter, unless it is an option of another client library that decides nothing. A server setting is reported too:
 * Neon's proxy forwards no settings for HTTP requests, so the setting would apply only to transactions, which use a
 * WebSocket.
 */
function refuseUnlessForeign(
  [name, given]: Setting,
  text: string,
  problems: ConnectorProblem[],
): void {
  const meaning = meaningOf(name);
  if (name === "target_session_attrs" || meaning === "foreign" && remedyFor(name, given)) {
    const allowed = 'a URL without it, or the connector of "holdfast/postgres"';
    problems.push({ path: `url?${name}`, value: "a parameter that Neon cannot apply", allowed });
    return;
  }
  if (meaning === "foreign") return;
  // A setting's name is not shown, because it could be part of a password.
  const [value, allowed] = meaning === "setting"
    ? ["a server setting", "a role setting (alter role … set …)"]
    : [describeMisspelt(name, text), `one of ${[...KNOWN].join(", ")}`];
  problems.push({ path: "url?…", value, allowed });
}
