/**
 * Reads a Neon connection string. Nothing of it ever appears in a problem's text: a password may stand
 * anywhere in a URL that does not parse.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports.ts";
import { meaningOf, readConnectionString } from "../../postgres/config/connection-string.ts";

/** What a URL may say. */
export interface UrlParts {
  readonly host?: string;
  readonly port?: number;
  readonly database?: string;
  readonly user?: string;
  readonly password?: string;
  readonly applicationName?: string;
  readonly options?: string;
}

const EXAMPLE = "a URL like postgres://user:password@ep-name.region.aws.neon.tech/database";

/** Reads what can be read and adds to `problems` what cannot. */
export function readUrl(text: string, problems: ConnectorProblem[]): UrlParts {
  const said = readConnectionString(text, EXAMPLE, problems);
  if (said === undefined) return {};
  for (const name of said.keys()) {
    // What else stands there has no effect: HTTPS and secure WebSockets are TLS, and the time limits are holdfast's.
    if (!KNOWN.has(name)) refuseUnlessForeign(name, problems);
  }
  const port = said.get("port");
  if (said.get("host")?.includes(",") === true) {
    problems.push({ path: "url", value: "several hosts", allowed: "an endpoint for each" });
  }
  const parts = {
    host: said.get("host"),
    port: port === undefined ? undefined : Number(port),
    database: said.get("dbname"),
    user: said.get("user"),
    password: said.get("password"),
    applicationName: said.get("application_name"),
    options: said.get("options"),
  };
  const given = Object.entries(parts).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given) as UrlParts;
}

/** Read above, or decided already: whatever it says of TLS, certificates are checked. */
const KNOWN: ReadonlySet<string> = new Set([
  ..."host port dbname user password application_name options".split(" "),
  ..."sslmode ssl sslnegotiation sslrootcert channel_binding".split(" "),
]);

/** A setting would hold for transactions alone: Neon's proxy passes none on with a single statement. */
function refuseUnlessForeign(name: string, problems: ConnectorProblem[]): void {
  const meaning = meaningOf(name);
  if (meaning === "foreign") return;
  // Its name is not shown: nobody knows what it is.
  const [value, allowed] = meaning === "setting"
    ? ["a setting of the server's", "the same for the role (alter role … set …)"]
    : ["a name that looks misspelt", `one of ${[...KNOWN].join(", ")}`];
  problems.push({ path: "url?…", value, allowed });
}
